// The steps of etcd_component/manual/search.py, which explains them, for a browser.
// The index, the patterns and the weights are in MANUAL, which dev/site/search.py writes.
"use strict";

const RULES = MANUAL.rules;
const WEIGHTS = RULES.weights;

const everywhere = (pattern) => new RegExp(pattern, "g");
const whole = (pattern) => new RegExp(`^(?:${pattern})$`);
const sum = (numbers) => numbers.reduce((total, each) => total + each, 0);
const pairs = (terms) => new Set(terms.slice(1).map((term, at) => `${terms[at]} ${term}`));
const rounded = (score) => Math.floor(score * WEIGHTS.precision + 0.5) / WEIGHTS.precision;

/** Sort by a list of numbers, the highest first. Equal items keep their order. */
function bestFirst(items, key) {
  const compare = (a, b) => b.key.map((each, at) => each - a.key[at]).find(Boolean) ?? 0;
  return items.map((item) => ({ item, key: key(item) })).sort(compare).map(({ item }) => item);
}

// ---- words.py

const words = (text) => text.toLowerCase().match(everywhere(RULES.word)) ?? [];
const phrase = (text) => ` ${words(text).join(" ")} `;
const synonyms = (term) => RULES.synonyms.filter((group) => group.includes(term)).flat();

function stem(word) {
  if (whole(RULES.fillers).test(word)) return "";
  if (!/^[a-z]+$/.test(word)) return word;
  return RULES.endings.reduce((rest, ending) => rest.replace(everywhere(ending), ""), word);
}

function terms(text) {
  const usual = (_, ...groups) => RULES.usual_spellings[groups.findIndex(Boolean)];
  return words(text.replace(everywhere(RULES.spelling), usual)).map(stem).filter(Boolean);
}

// ---- typos.py

const KNOWN_TERMS = new Set(MANUAL.terms);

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

// ---- entries.py

const ENTRIES = MANUAL.entries.map((entry) => {
  const passages = [...entry.names, ...entry.body];
  const counts = new Map();
  for (const passage of passages) {
    for (const term of passage.terms) counts.set(term, (counts.get(term) ?? 0) + 1);
    passage.phrase = phrase(passage.text);
    passage.pairs = pairs(passage.terms);
    passage.distinct = new Set(passage.terms);
  }
  return { ...entry, passages, counts, about: new Set(entry.about), subject: new Set(entry.subject) };
});

// ---- search.py

class Question {
  constructor(typed) {
    const line = typed.toLowerCase();
    const text = corrected(essence(line));
    this.message = knownMessage(text, new RegExp(RULES.log_line).test(line));
    this.words = words(this.message ?? text);
    const all = terms(this.message ?? text);
    this.terms = [...new Set(all)];
    this.pairs = [...pairs(all)];
    this.synonyms = new Map(this.terms.map((term) => [term, synonyms(term)]));
    this.related = new Set([...all, ...all.flatMap(synonyms)]);
    const rarities = this.terms.map((term) => {
      const having = sum(ENTRIES.map((entry) => this.match(term, entry.counts)));
      const isTelling = having && !/^\d/.test(term);
      return isTelling ? Math.min(Math.log(1 + ENTRIES.length / having), WEIGHTS.rarest) : 1;
    });
    this.weights = rarities.map((each) => each / sum(rarities));
  }

  match(term, others) {
    if (others.has(term)) return 1;
    return WEIGHTS.synonym * this.synonyms.get(term).some((each) => others.has(each));
  }

  share(others) {
    return sum(this.terms.map((term, at) => this.weights[at] * this.match(term, others)));
  }

  fit(passage) {
    const inOrder = this.pairs.filter((pair) => passage.pairs.has(pair)).length;
    return this.share(passage.distinct) + inOrder / (2 * this.pairs.length || 1);
  }

  isQuotedIn(passage) {
    return this.words.length > 1 && passage.phrase.includes(` ${this.words.join(" ")} `);
  }

  isTopicOf(entry) {
    return entry.topics.includes(this.words.join("-"));
  }

  focus(name) {
    return name.terms.filter((term) => this.related.has(term)).length / (name.terms.length || 1);
  }

  frequency(counts) {
    const half = 1 + sum([...counts.values()]) / WEIGHTS.usual_length;
    const repeats = this.terms.map((term) => counts.get(term) ?? 0);
    return sum(repeats.map((count, at) => (this.weights[at] * count) / (count + half)));
  }
}

function rank(question, entry) {
  const content =
    question.share(entry.subject) +
    Math.max(...entry.passages.map((each) => question.fit(each))) +
    question.frequency(entry.counts);
  const score =
    question.share(new Set([...entry.counts.keys(), ...entry.about])) *
    (Math.max(...entry.names.map((name) => question.share(name.distinct) * (1 + question.focus(name)))) +
      question.share(entry.about) +
      WEIGHTS.content * content);
  const isQuoted = entry.passages.some((each) => question.isQuotedIn(each));
  const isNamed =
    !(question.message || entry.is_reference) &&
    question.terms.every((term) => term === "etcd" || question.match(term, entry.about) > 0);
  return [question.isTopicOf(entry), isQuoted || isNamed, rounded(score * entry.importance)];
}

function hit(question, entry) {
  const [best] = bestFirst(entry.body, (each) => [question.isQuotedIn(each), rounded(question.fit(each))]);
  const link = entry.anchor ? `${entry.page}#${entry.anchor}` : entry.page;
  return { link, title: entry.title, passage: best?.text ?? "" };
}

/** Return the sections that answer a question, the best first, and only a few of each page. */
function search(typed) {
  const question = new Question(typed);
  const found = ENTRIES.filter(
    (each) => question.isTopicOf(each) || rounded(question.share(each.counts)) >= WEIGHTS.least_share,
  );
  const shown = new Map();
  const kept = bestFirst(found, (each) => rank(question, each)).filter(({ page }) => {
    shown.set(page, (shown.get(page) ?? 0) + 1);
    return shown.get(page) <= WEIGHTS.hits_of_a_page;
  });
  return kept.slice(0, WEIGHTS.hits).map((entry) => hit(question, entry));
}
