// Shows the hits for the question in the page's address.
"use strict";

function element(name, ...children) {
  const made = document.createElement(name);
  made.append(...children);
  return made;
}

/** Return the nodes for a text in which backquotes mark code. */
function withCode(text) {
  return text.split("`").map((part, number) => (number % 2 ? element("code", part) : part));
}

function showHits(typed) {
  const hits = search(typed);
  for (const hit of hits) {
    const link = element("a", ...withCode(hit.title));
    link.href = hit.link;
    const passage = element("p", ...withCode(hit.passage));
    document.getElementById("search-hits").append(element("li", link, passage));
  }
  let summary = `The manual has nothing about "${typed}". Try other words.`;
  if (hits.length) summary = `The best sections for "${typed}":`;
  if (!typed) summary = "Type a question into the search field, or paste a log line.";
  document.getElementById("search-summary").textContent = summary;
  document.querySelector("input[name=q]").value = typed;
}

showHits((new URLSearchParams(location.search).get("q") ?? "").trim());
