// Sphinx ranks a page by its best single word, so most results would tie and be sorted by name.
var Scorer = {
  title: 15, partialTitle: 7, term: 5, partialTerm: 2,
  objNameMatch: 0, objPartialMatch: 0, objPrio: {}, objPrioDefault: 0,

  score([page, title, anchor, , score]) {
    const stemmer = new Stemmer();
    const stems = (text) => (text.toLowerCase().match(/\w+/g) ?? [])
      .filter((word) => word.length > 2 && word !== "the").map((word) => stemmer.stemWord(word));
    const wanted = stems(new URLSearchParams(location.search).get("q") ?? "");
    const named = stems(`${page} ${title}`);
    const total = score + 10 * wanted.filter((word) => named.includes(word)).length + (anchor ? 10 : 0);
    return /reference|README|SECURITY/.test(page) ? total / 2 : total;
  },
};

// An excerpt is fetched from its page, which browsers forbid for files.
if (location.protocol === "file:") DOCUMENTATION_OPTIONS.SHOW_SEARCH_SUMMARY = false;
