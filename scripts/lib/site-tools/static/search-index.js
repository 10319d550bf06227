// The index of the search: which sections of the manual answer a query, and in what order.
//
// A question or a pasted error nearly always has a word that its answer lacks.  So a section
// needs only one of the words, and ranks higher the more and the rarer ones it has.

import MiniSearch from 'minisearch';
import { stemmer } from 'stemmer';

/**
 * @typedef {{ url: string, page: string, heading: string, passages: string[] }} Section
 * @typedef {{ stopWords: string[], sections: Section[] }} Manual what sections.py writes
 * @typedef {{ section: Section, terms: string[] }} Result a section, and the terms that matched
 */

const WORD = /[\p{L}\p{N}]+/gu;
const NAME_WITH_UNDERSCORE = /\b\w+_\w+/g;
const NAME_WITH_DOT_OR_HYPHEN = /\b\w+(?:[.-]\w+)+/g;
const PHRASE = /["“][^"”]+["”]/g;

/** The share of a word's letters that may be mistyped */
const TYPOS = 0.2;

/** A shorter word resembles too many others to be corrected. */
const MIN_TYPO_LENGTH = 5;

/**
 * Returns the stems of a text's words.  A name such as quorum.lease_grant counts whole and in parts.
 * @param {string} text
 * @returns {string[]}
 */
export function termsOf(text) {
    const patterns = [WORD, NAME_WITH_UNDERSCORE, NAME_WITH_DOT_OR_HYPHEN];
    const words = patterns.flatMap((pattern) => text.toLowerCase().match(pattern) ?? []);
    return words.map(stemmer);
}

export class SearchIndex {
    /** @param {Manual} manual */
    constructor(manual) {
        this.stopWords = new Set(manual.stopWords);
        this.index = new MiniSearch({
            fields: ['page', 'heading', 'passages'],
            storeFields: ['section'],
            tokenize: termsOf,
        });
        this.index.addAll(manual.sections.map((section, id) => ({ ...section, id, section })));
    }

    /**
     * Returns the sections that define the query, then those that quote it, then the other matches.
     * @param {string} query
     * @returns {Result[]}
     */
    search(query) {
        // Stop words count only if there are no others, because "once" is also a function.
        const words = query.toLowerCase().match(/[^\s"“”?,]+/g) ?? [];
        const keywords = words.filter((word) => !this.stopWords.has(word)).join(' ') || query;

        // A word that the manual lacks may be unfinished or mistyped.
        const isUnknown = (/** @type {string} */ term) =>
            this.index.search(term, { tokenize: () => [term] }).length === 0;
        const matches = this.index.search(keywords, {
            prefix: isUnknown,
            fuzzy: (term) => term.length >= MIN_TYPO_LENGTH && isUnknown(term) && TYPOS,
        });
        const results = matches.map(({ section, terms }) => ({ section, terms }));

        const literal = query.trim().toLowerCase();
        const definitions = results.filter(({ section }) => defines(section, literal));
        const quotations = results.filter(({ section }) => quotes(section, literal));
        return [...new Set([...definitions, ...quotations, ...results])];
    }

    /**
     * Returns the first of a result's passages that have the most of its terms.
     * @param {Result} result
     * @returns {string}
     */
    bestPassage({ section, terms }) {
        const counts = section.passages.map((passage) => {
            const present = new Set(termsOf(passage));
            return terms.filter((term) => present.has(term)).length;
        });
        return section.passages[counts.indexOf(Math.max(...counts))] ?? '';
    }
}

/**
 * Does a row of a table begin with this name, as those of settings and functions do?
 * @param {Section} section
 * @param {string} name
 * @returns {boolean}
 */
function defines(section, name) {
    // A plain word such as "member" begins many rows that do not define it.
    if (!name.includes('_')) return false;
    return section.passages.some(
        (row) => row.startsWith(`${name} |`) || row.startsWith(`${name}(`),
    );
}

/**
 * Does a section have all phrases that a query has in quotes, or else the whole query?
 * @param {Section} section
 * @param {string} query in lower case
 * @returns {boolean}
 */
function quotes(section, query) {
    const phrases = query.match(PHRASE)?.map((quoted) => quoted.slice(1, -1)) ?? [query];
    const text = [section.heading, ...section.passages].join('\n').toLowerCase();
    return phrases.every((phrase) => text.includes(phrase));
}
