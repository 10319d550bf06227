// Builds elements.  A string always becomes a text node, never markup.

import { showKey } from './bytes.js';

/**
 * @typedef {Node | string | null | false} Child
 * @typedef {Record<string, string | number | boolean | ((event: Event) => void)>} Attributes
 */

const REVISION = '[1-9][0-9]{0,18}';

/** @param {Child[]} children */
const present = children => children.filter(child => child !== null && child !== false);

/** Replaces an element's children. @param {Element} element @param {Child[]} children */
export function fill(element, ...children) {
  element.replaceChildren(...present(children));
}

/** A function among the attributes becomes a listener, and false leaves one out. @template {Element} E @param {E} element @param {Attributes} attributes @param {Child[]} children */
function build(element, attributes, children) {
  for (const [name, value] of Object.entries(attributes)) {
    if (typeof value === 'function') element.addEventListener(name.slice('on'.length), value);
    else if (value !== false) element.setAttribute(name, value === true ? '' : String(value));
  }
  fill(element, ...children);
  return element;
}

/** Makes an HTML element.  Children that are null or false are left out. @template {keyof HTMLElementTagNameMap} T @param {T} tag @param {Attributes} attributes @param {Child[]} children */
export const h = (tag, attributes = {}, ...children) =>
  build(document.createElement(tag), attributes, children);

/** @param {string} tag @param {Attributes} attributes @param {Child[]} children */
export const svg = (tag, attributes, ...children) =>
  build(document.createElementNS('http://www.w3.org/2000/svg', tag), attributes, children);

/**
 * Like fill(), but changes only what differs, so that the focus and the selection stay.
 * Event listeners are not copied.
 * @param {Element} element @param {Child[]} children
 */
export function patch(element, ...children) {
  const wanted = present(children).map(child =>
    typeof child === 'string' ? new Text(child) : child,
  );
  while (element.childNodes.length > wanted.length) element.lastChild?.remove();
  wanted.forEach((next, i) => {
    const old = element.childNodes[i];
    if (old === undefined) element.append(next);
    else if (old.isEqualNode(next)) return;
    else if (old instanceof Element && next instanceof Element && old.tagName === next.tagName) {
      for (const name of old.getAttributeNames())
        if (!next.hasAttribute(name)) old.removeAttribute(name);
      for (const { name, value } of next.attributes) old.setAttribute(name, value);
      patch(old, ...next.childNodes);
    } else old.replaceWith(next);
  });
}

/** @param {string} title @param {Child[]} children */
export const card = (title, ...children) =>
  h('section', { class: 'card', 'aria-label': title }, h('h2', {}, title), ...children);

/** @param {Child[]} children */
export const note = (...children) => h('p', { class: 'note' }, ...children);

/** @param {Child} text @param {string} tone a class of style.css */
export const badge = (text, tone = '') => h('span', { class: `badge ${tone}` }, text);

/** @param {string} text @param {() => void} onclick */
export const button = (text, onclick, tone = '') =>
  h('button', { type: 'button', class: tone, onclick }, text);

/** @param {string} label @param {HTMLElement} input */
export const field = (label, input) => h('label', {}, h('span', {}, label), input);

/** An input for keys and other things that are not prose. @param {Attributes} attributes */
export const input = attributes =>
  h('input', { spellcheck: 'false', autocapitalize: 'none', autocomplete: 'off', ...attributes });

/** @param {string} value @param {string} placeholder */
export const revisionInput = (value, placeholder) =>
  input({ value, placeholder, inputmode: 'numeric', pattern: REVISION, size: 12 });

/** @param {string} text */
export const isRevision = text => new RegExp(`^${REVISION}$`).test(text);

/** A parameter of the address; empty unless it is a revision. @param {URLSearchParams} parameters @param {string} name */
export function revisionIn(parameters, name) {
  const text = parameters.get(name) ?? '';
  return isRevision(text) ? text : '';
}

/** @param {string} kind its class @param {() => void} submit @param {Child[]} children */
export const form = (kind, submit, ...children) =>
  h(
    'form',
    {
      class: kind,
      onsubmit: event => {
        event.preventDefault();
        submit();
      },
    },
    ...children,
  );

/** @param {unknown} error */
export const failure = error =>
  h(
    'p',
    { class: 'failure', role: 'alert' },
    error instanceof Error ? error.message : String(error),
  );

/** Fills an element with the result of some work, or with why that failed. @param {Element} element @param {() => Promise<Child[]>} work */
export async function load(element, work) {
  element.setAttribute('aria-busy', 'true');
  fill(element, ...(await work().catch(error => [failure(error)])));
  element.removeAttribute('aria-busy');
}

/** Each part is isolated, so that right-to-left text does not reorder the path. @param {import('./bytes.js').Bytes} key */
export const keyName = key =>
  h(
    'span',
    { class: 'key' },
    ...showKey(key)
      .split(/(\/)/)
      .map(part => (part === '/' ? part : part !== '' && h('bdi', {}, part))),
  );

/** The address of a view.  Empty parameters are left out. @param {string} view @param {Record<string, string>} parameters */
export function address(view, parameters) {
  const query = new URLSearchParams(
    Object.entries(parameters).filter(([, value]) => value !== ''),
  ).toString();
  return `#${view}${query === '' ? '' : '?'}${query}`;
}

/** Shows the view with this address, anew if it is the present one. @param {string} wanted */
export function go(wanted) {
  if (wanted === location.hash) dispatchEvent(new Event('hashchange'));
  else location.hash = wanted;
}

/** @param {import('./bytes.js').Bytes} key */
export const keyLink = (key, revision = '') =>
  h('a', { href: address('keys', { key: showKey(key), revision }) }, keyName(key));

/** On a narrow screen, each cell shows its heading itself. @param {string[]} headings @param {Child[]} cells */
export const row = (headings, cells) =>
  h('tr', {}, ...cells.map((cell, i) => h('td', { 'data-heading': headings[i] ?? '' }, cell)));

/** @param {string[]} headings @param {HTMLTableSectionElement} body */
export const tableOf = (headings, body) =>
  h(
    'table',
    {},
    h('thead', {}, h('tr', {}, ...headings.map(text => h('th', { scope: 'col' }, text)))),
    body,
  );

/** @param {string[]} headings @param {Child[][]} rows */
export const table = (headings, rows) =>
  tableOf(headings, h('tbody', {}, ...rows.map(cells => row(headings, cells))));

/** A list of names and values. @param {[string, Child][]} pairs */
export const facts = pairs =>
  h('dl', {}, ...pairs.map(([name, value]) => h('div', {}, h('dt', {}, name), h('dd', {}, value))));
