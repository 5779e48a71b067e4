// Sends requests to the local server, or answers them from the data embedded in a saved page.

const kept = document.getElementById("saved");
export const saved = kept ? JSON.parse(kept.textContent) : null;

export async function ask(question, data) {
  if (saved) return fromSaved(question, data);
  const answer = await fetch("ask/" + question, {
    method: "POST",
    headers: { "Content-Type": "application/json" },
    body: JSON.stringify(data || {}),
  }).catch(() => null);
  if (!answer) throw { what: "the explorer's server is not responding", why: "The command that started it has exited.", instead: "Start it again, and reload this page: the URL contains the trace." };
  if (answer.ok) return answer.json();
  if (answer.status === 422) throw (await answer.json()).error;
  throw { what: await answer.text(), why: "", instead: "" };
}

function fromSaved(question, data) {
  if (question === "beside") return saved.comparison;
  const last = saved.views.length - 1;
  const at = data.at === null || data.at === undefined ? last : Math.min(data.at, last);
  if (question === "why") return saved.views[at].reasons[data.property];
  return { ...saved.common, ...saved.views[at] };
}
