// The page of the search: shows the results for what the reader types.

import { SearchIndex, termsOf } from './search-index.js';

/** @typedef {import('./search-index.js').Result} Result */

const RESULTS_AT_A_TIME = 10;
const EXCERPT_WORDS = 45;
const WORDS_BEFORE_MATCH = 15;

const input = /** @type {HTMLInputElement} */ (document.getElementById('search-query'));
const status = /** @type {HTMLElement} */ (document.getElementById('search-status'));
const list = /** @type {HTMLElement} */ (document.getElementById('search-list'));
const more = /** @type {HTMLElement} */ (document.getElementById('search-more'));

/**
 * @param {string} tag
 * @param {(Node | string)[]} children
 * @returns {HTMLElement}
 */
function element(tag, ...children) {
    const node = document.createElement(tag);
    node.append(...children);
    return node;
}

/**
 * Returns a part of a result's best passage, with the matching words in bold.
 * @param {SearchIndex} index
 * @param {Result} result
 * @returns {HTMLElement}
 */
function excerpt(index, result) {
    const matches = (/** @type {string} */ word) =>
        termsOf(word).some((term) => result.terms.includes(term));
    const words = index.bestPassage(result).split(' ');
    const latestStart = words.length - EXCERPT_WORDS;
    const start = Math.max(0, Math.min(words.findIndex(matches) - WORDS_BEFORE_MATCH, latestStart));

    const paragraph = element('p');
    if (start > 0) paragraph.append('… ');
    for (const word of words.slice(start, start + EXCERPT_WORDS)) {
        paragraph.append(matches(word) ? element('strong', word) : word, ' ');
    }
    if (start < latestStart) paragraph.append('…');
    return paragraph;
}

/**
 * Shows the first results for the query in the input field.
 * @param {SearchIndex} index
 * @param {number} count
 */
function show(index, count) {
    const results = index.search(input.value);
    list.replaceChildren();
    for (const result of results.slice(0, count)) {
        const { url, page, heading } = result.section;
        const link = element('a', page === heading ? page : `${page} › ${heading}`);
        link.setAttribute('href', url);
        list.append(element('li', link, excerpt(index, result)));
    }
    more.hidden = results.length <= count;
    status.textContent = input.value.trim() ? `Sections found: ${results.length}` : '';
}

/** Loads the manual, and answers the query of the address and all later ones. */
async function start() {
    input.value = new URLSearchParams(location.search).get('q') ?? '';
    status.textContent = 'Loading the manual…';
    const response = await fetch('sections.json');
    if (!response.ok) throw new Error(`sections.json has the HTTP status ${response.status}`);
    const index = new SearchIndex(await response.json());

    input.addEventListener('input', () => {
        show(index, RESULTS_AT_A_TIME);
        // The browser's Back button must lead from a result to the same query.
        history.replaceState(null, '', `?${new URLSearchParams({ q: input.value })}`);
    });
    more.addEventListener('click', () => show(index, list.children.length + RESULTS_AT_A_TIME));
    show(index, RESULTS_AT_A_TIME);
}

start().catch((error) => {
    status.textContent = `The search could not start: ${error.message}`;
});
