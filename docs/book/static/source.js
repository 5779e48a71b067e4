// Marks the lines that the address names, as in `#L10-L20`, and scrolls to them.

function markLines() {
  const [, first, last = first] = /^#L(\d+)(?:-L(\d+))?$/.exec(location.hash) ?? [];
  document.querySelectorAll(".source .line").forEach((line, index) => {
    line.classList.toggle("marked", index + 1 >= Number(first) && index + 1 <= Number(last));
  });
  document.querySelector(".source .marked")?.scrollIntoView({ behavior: "instant" });
}

addEventListener("hashchange", markLines);
markLines();
