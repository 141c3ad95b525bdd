// The steps of etcd_component/manual/search.py, which explains them, for a browser.
// The index, the patterns and the weights are in MANUAL, which dev/site/search.py writes.
"use strict";

const RULES = MANUAL.rules;
const WEIGHTS = RULES.weights;
const POSTINGS = new Map(Object.entries(MANUAL.postings));

const everywhere = (pattern) => new RegExp(pattern, "g");
const whole = (pattern) => new RegExp(`^(?:${pattern})$`);
const sum = (numbers) => numbers.reduce((total, each) => total + each, 0);
const rounded = (score) => Math.floor(score * WEIGHTS.precision + 0.5) / WEIGHTS.precision;

/** Sort by a list of numbers, the highest first. Equal items keep their order. */
function bestFirst(items, key) {
  const compare = (a, b) => b.key.map((each, at) => each - a.key[at]).find(Boolean) ?? 0;
  return items.map((item) => ({ item, key: key(item) })).sort(compare).map(({ item }) => item);
}

// ---- words.py

const words = (text) => text.toLowerCase().match(everywhere(RULES.word)) ?? [];
const phrase = (text) => ` ${words(text).join(" ")} `;
const pair = (a, b) => (a < b ? `${a} ${b}` : `${b} ${a}`);
const withPairs = (terms) => [...terms, ...terms.slice(1).map((term, at) => pair(terms[at], term))];

function synonyms(term) {
  const [a, b] = term.split(" ");
  if (b) return [...synonyms(b).map((each) => pair(a, each)), ...synonyms(a).map((each) => pair(b, each))];
  return RULES.synonyms.filter((group) => group.includes(term)).flat().filter((each) => each !== term);
}

function stem(typed) {
  const word = Object.hasOwn(RULES.forms, typed) ? RULES.forms[typed] : typed;
  if (whole(RULES.fillers).test(word)) return "";
  if (!/^[a-z]+$/.test(word)) return word;
  return RULES.endings.reduce((rest, ending) => rest.replace(everywhere(ending), ""), word);
}

function terms(text) {
  const usual = (found) => RULES.usual_spellings.find(([pattern]) => whole(pattern).test(found))[1];
  return words(text.replace(everywhere(RULES.spelling), usual)).map(stem).filter(Boolean);
}

// ---- typos.py

const KNOWN_TERMS = new Set([...POSTINGS.keys(), ...RULES.synonyms.flat()]);

function withOneTypo(word) {
  const forms = [];
  for (let at = 1; at <= word.length; at++) {
    const [head, tail] = [word.slice(0, at), word.slice(at)];
    if (tail) forms.push(head.slice(0, -1) + tail[0] + head.at(-1) + tail.slice(1));
    if (word.length > RULES.only_swaps) forms.push(`${head}.${tail}`, `${head}.?${tail.slice(1)}`);
  }
  return whole(forms.join("|"));
}

function corrected(text) {
  return text.replace(everywhere(RULES.checked), (word) => {
    if (terms(word).every((term) => KNOWN_TERMS.has(term))) return word;
    const similar = withOneTypo(word);
    return MANUAL.vocabulary.find((each) => similar.test(each)) ?? word;
  });
}

// ---- log_lines.py

function essence(line) {
  const fields = [...line.matchAll(everywhere(RULES.field))].map((found) => found[1]);
  return (fields.join(" ") || line).replace(everywhere(RULES.value), " ");
}

function knownMessage(text, isLogLine) {
  const line = phrase(text);
  const found = MANUAL.messages.filter(
    (each) => line.includes(` ${each} `) && (isLogLine || each.split(" ").length > 2),
  );
  return bestFirst(found, (each) => [line.lastIndexOf(` ${each} `) + each.length])[0];
}

// ---- search.py

class Term {
  constructor(term) {
    const others = synonyms(term);
    this.isPair = term.includes(" ");
    this.forms = [term, ...others];
    this.frequencies = MANUAL.entries.map((_, at) => {
      const frequency = (each) => POSTINGS.get(each)?.[at] ?? 0;
      return WEIGHTS.synonym * Math.max(0, ...others.map(frequency)) + frequency(term);
    });
    const having = sum(this.frequencies.map((each) => Math.min(each, 1)));
    const isTelling = having && !whole(RULES.vague).test(term);
    const rarity = isTelling ? Math.log(1 + MANUAL.entries.length / having) : 1;
    const capped = whole(RULES.name).test(term) ? rarity : Math.min(rarity, WEIGHTS.rarest);
    this.weight = capped * (this.isPair ? WEIGHTS.pair : 1);
  }

  isIn(passage) {
    return this.forms.some((form) => passage.terms.includes(form));
  }

  score(at) {
    return (this.weight * this.frequencies[at]) / (this.frequencies[at] + WEIGHTS.saturation);
  }
}

class Question {
  constructor(typed) {
    const line = typed.toLowerCase();
    const text = corrected(essence(line));
    const message = knownMessage(text, new RegExp(RULES.log_line).test(line));
    const spelled = words(message ?? text);
    this.key = spelled.length > 1 && !line.includes(" ") ? line : "";
    this.topic = spelled.join("-");
    this.quote = message || spelled.length >= WEIGHTS.quote ? spelled.join(" ") : "";
    this.names = spelled.filter((word) => whole(RULES.name).test(word));
    this.terms = [...new Set(withPairs(terms(message ?? text)))].map((term) => new Term(term));
    this.singles = this.terms.filter((term) => !term.isPair);
    this.total = sum(this.singles.map((term) => term.weight));
    this.forms = new Set(this.singles.flatMap((term) => term.forms));
  }

  isQuotedIn(passage) {
    if (this.key) return passage.text.includes(this.key);
    return Boolean(this.quote) && phrase(passage.text).includes(` ${this.quote} `);
  }

  share(some) {
    return sum(some.map((term) => term.weight / this.total));
  }

  coverage(at) {
    return this.share(this.singles.filter((term) => term.frequencies[at]));
  }

  score(at, entry) {
    const asked = (name) => name.terms.filter((term) => this.forms.has(term)).length;
    const named = Math.max(...entry.names.map((name) => asked(name) / (name.terms.length + 1)));
    const bm25 = sum(this.terms.map((term) => term.score(at)));
    return bm25 * Math.sqrt(this.coverage(at)) * (1 + WEIGHTS.heading * named) * entry.prior;
  }

  excerpt(entry) {
    const named = [...entry.context, ...entry.names];
    const lacking = this.singles.filter((term) => !named.some((each) => term.isIn(each)));
    const fit = (passage) => {
      const share = rounded(this.share(lacking.filter((term) => term.isIn(passage))));
      return [this.isQuotedIn(passage), Math.max(share, WEIGHTS.least_coverage)];
    };
    return bestFirst(entry.body.filter((each) => each.excerpt), fit)[0]?.excerpt ?? "";
  }
}

/** Return the sections that answer a question: its topic, those that quote it, and the best. */
function search(typed) {
  const question = new Question(typed);
  const isTopic = (entry) => entry.topic === question.topic || question.names.includes(entry.anchor);
  const scored = MANUAL.entries
    .map((entry, at) => ({ entry, score: rounded(question.score(at, entry)) }))
    .filter(({ entry }, at) => isTopic(entry) || rounded(question.coverage(at)) >= WEIGHTS.least_coverage);
  const counts = new Map();
  const ranked = bestFirst(scored, ({ score }) => [score]).map(({ entry, score }) => {
    const better = counts.get(entry.page) ?? 0;
    counts.set(entry.page, better + 1);
    const isQuoted = [...entry.names, ...entry.body].some((each) => question.isQuotedIn(each));
    return { entry, rank: [isTopic(entry), isQuoted, rounded(score * WEIGHTS.same_page ** better)] };
  });
  return bestFirst(ranked, ({ rank }) => rank).slice(0, WEIGHTS.hits).map(({ entry }) => ({
    link: entry.anchor ? `${entry.page}#${entry.anchor}` : entry.page,
    title: entry.title,
    passage: question.excerpt(entry),
  }));
}
