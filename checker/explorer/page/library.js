// The start page's search field: shows only the protocols that match every word.
const field = document.getElementById("search");
const others = document.getElementById("others");
const none = document.getElementById("none");

function sift() {
  const wanted = field.value.toLowerCase().split(/\s+/).filter(Boolean);
  let left = 0;
  for (const family of document.querySelectorAll(".family")) {
    let here = 0;
    for (const spec of family.querySelectorAll(".spec")) {
      const text = (spec.textContent + " " + family.id).toLowerCase();
      spec.hidden = !wanted.every((word) => text.includes(word));
      here += spec.hidden ? 0 : 1;
      const variants = spec.querySelector("details");
      if (variants) variants.open = wanted.length > 0 && !spec.hidden && wanted.some((word) => variants.textContent.toLowerCase().includes(word));
    }
    family.hidden = !here;
    left += here;
  }
  none.hidden = left > 0;
  // The other models unfold only if no reference matches.
  others.hidden = !others.querySelector(".family:not([hidden])");
  others.open = wanted.length > 0 && !document.querySelector(".references:not([hidden])");
}

field.addEventListener("input", sift);
sift();
