// The search page: indexes SECTIONS (from search.py) with MiniSearch, and lists the best sections for the query.

const MAX_RESULTS = 40;
const SNIPPET_LENGTH = 220;
const HAN = /\p{Script=Han}/u;
const WORD = /\p{Script=Han}|(?:(?!\p{Script=Han})[\p{L}\p{N}])+/gu;

// A reader who searches for a concept wants the chapter that teaches it before the pages that use it.
const PAGE_WEIGHTS = [
  [/^docs\/(index|course\/README)\.html|^(CHANGELOG|README)\.html/, 0.4],
  [/^docs\/course\//, 2.5],
  [/^docs\/protocols\//, 1.2],
  [/^docs\/api\.html/, 0.6],
];

// Words are lower case and singular. Chinese has no spaces, so each character is a word and phrases do the rest.
function splitWords(text) {
  return (text.toLowerCase().match(WORD) ?? []).map((word) => word.replace(/(?<=..[^s])s$/, ""));
}

const joinWords = (text) => ` ${splitWords(text).join(" ")} `;

const index = new MiniSearch({ fields: ["heading", "page", "text", "code"], tokenize: splitWords });
index.addAll(SECTIONS.map((section, id) => ({ ...section, id })));

function weigh(section, query) {
  const phrase = joinWords(query);
  const heading = joinWords(section.heading);
  const inText = joinWords(`${section.text} ${section.code}`).includes(phrase);
  let weight = PAGE_WEIGHTS.find(([pattern]) => pattern.test(section.url))?.[1] ?? 1;
  if (heading.includes(phrase)) weight *= heading === phrase ? 8 : 6;
  else if (inText) weight *= 3;
  if (section.url.includes(".zh.html") && !HAN.test(query)) weight *= 0.2;
  return weight;
}

function search(query) {
  const options = {
    combineWith: "AND",
    boost: { heading: 4, page: 0.7, code: 0.3 },
    prefix: (word) => word.length >= 4,
  };
  let hits = index.search(query, options);
  const exact = hits.length > 0;
  if (!exact) hits = index.search(query, { ...options, fuzzy: (word) => (word.length >= 5 ? 0.2 : false) });
  const results = hits.map(({ id, score, terms }) => ({
    section: SECTIONS[id],
    words: new Set(terms),
    score: score * weigh(SECTIONS[id], query),
  }));
  return { exact, results: results.sort((a, b) => b.score - a.score) };
}

function element(tag, properties, ...children) {
  const node = Object.assign(document.createElement(tag), properties);
  node.append(...children);
  return node;
}

function findMatches(text, words) {
  return [...text.matchAll(WORD)].filter((match) => words.has(splitWords(match[0])[0]));
}

function markWords(text, words) {
  const parts = [];
  let end = 0;
  for (const match of findMatches(text, words)) {
    parts.push(text.slice(end, match.index), element("mark", {}, match[0]));
    end = match.index + match[0].length;
  }
  return [...parts, text.slice(end)];
}

// The text around the whole phrase, or else around the first word that matches.
function cutSnippet(section, words, query) {
  const text = [section.text, section.code].find((part) => findMatches(part, words).length) ?? section.text;
  const matches = findMatches(text, words);
  const startsPhrase = ({ index }) => joinWords(text.slice(index, index + 2 * query.length)).startsWith(joinWords(query));
  const position = (matches.find(startsPhrase) ?? matches[0])?.index ?? 0;
  const earliest = position - SNIPPET_LENGTH / 4;
  const start = earliest <= 0 ? 0 : earliest + text.slice(earliest, position).indexOf(" ") + 1;
  const end = start + SNIPPET_LENGTH;
  return `${start ? "… " : ""}${text.slice(start, end)}${end < text.length ? "…" : ""}`;
}

function showResults(query) {
  const { exact, results } = search(query);
  const count = `${results.length} section${results.length === 1 ? "" : "s"}`;
  let status = exact ? count : `No exact match; ${count} with similar words`;
  if (results.length > MAX_RESULTS) status += `; the best ${MAX_RESULTS} are shown`;
  if (!results.length) status = query.trim() ? "No section has all of these words." : "";
  document.getElementById("result-count").textContent = status;
  const items = results.slice(0, MAX_RESULTS).map(({ section, words }) =>
    element(
      "li",
      {},
      element("a", { href: section.url }, ...markWords(section.heading, words)),
      element("small", {}, section.page === section.heading ? "" : section.page),
      element("p", {}, ...markWords(cutSnippet(section, words, query), words)),
    ),
  );
  document.getElementById("results").replaceChildren(...items);
}

const input = document.getElementById("query");
let timer;
input.value = new URLSearchParams(location.search).get("q") ?? "";
input.addEventListener("input", () => {
  clearTimeout(timer);
  timer = setTimeout(() => {
    history.replaceState(null, "", `?${new URLSearchParams({ q: input.value })}`);
    showResults(input.value);
  }, 150);
});
showResults(input.value);
if (!input.value) input.focus();
