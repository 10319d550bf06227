// The view "Keys": the tree, beside the key that is chosen.
//
// The store has no folders: the tree divides the keys at their slashes.  Revision 0n stands for the latest.

import { intersect, parseKey, prefixRange, showKey } from '../bytes.js';
import {
  address,
  button,
  failure,
  field,
  fill,
  form,
  go,
  h,
  input,
  keyName,
  note,
} from '../dom.js';
import { NEW_KEY, draftOf, newDraft } from '../drafts.js';
import { mayReadAll, state, updates } from '../state.js';
import { entries } from '../tree.js';
import { asOf } from './as-of.js';
import { editor } from './editor.js';
import { showDetails } from './key.js';
import { matches } from './search.js';

/**
 * @typedef {import('../bytes.js').Bytes} Bytes
 * @typedef {{revision: bigint, chosen: Bytes, link: (key: Bytes) => HTMLAnchorElement, signal: AbortSignal}} Tree
 */

const PAGE = 100;

/** A folder is read when it is first opened. @param {Tree} tree @param {Bytes} path @param {number} cut */
function folder(tree, path, cut) {
  const details = h('details', {}, h('summary', {}, keyName(path.slice(cut))));
  details.addEventListener('toggle', () => details.append(listing(tree, path, path.length)), {
    once: true,
  });
  details.open = tree.chosen.startsWith(path);
  return details;
}

/** Why a prefix has no entries. @param {Bytes} prefix */
function noKeys(prefix) {
  const which = prefix === '' ? '' : ' that begin with this';
  if (intersect(state.readable, prefixRange(prefix)).length === 0)
    return `Your user may read no keys${which}.`;
  if (!mayReadAll()) return `There are no keys${which} among those that your user may read.`;
  return prefix === '' ? 'No keys.' : 'No keys begin with this.';
}

/** Scrolls the tree to an entry, and leaves the page where it is. @param {Element} entry */
function reveal(entry) {
  const pane = entry.closest('.tree');
  if (pane === null) return;
  const below = entry.getBoundingClientRect().bottom - pane.getBoundingClientRect().bottom;
  if (below > 0) pane.scrollTop += below + pane.clientHeight / 2;
}

/**
 * A list of the keys and folders below a prefix, which fills itself a page at a time.
 * @param {Tree} tree @param {Bytes} prefix @param {number} cut how many bytes of each name the folders above show
 */
function listing(tree, prefix, cut) {
  const list = h('ul');
  const source = entries(prefix, tree.revision);
  /** The entry after a full page. @type {Awaited<ReturnType<typeof source.next>> | undefined} */
  let ahead;
  /** The entry of the chosen key, which stands below "Show more" until the pages reach it. @type {{path: Bytes, item: Element} | undefined} */
  let pinned;

  /** @param {Element} item */
  const add = item => list.insertBefore(item, pinned?.item ?? null);

  /** @param {{path: Bytes, isFolder: boolean}} entry */
  function addEntry({ path, isFolder }) {
    const entry = isFolder ? folder(tree, path, cut) : tree.link(path);
    // A key that ends with a slash is within the folder of that name, and has no name left to show.
    if (!isFolder)
      entry.append(path.length > cut ? keyName(path.slice(cut)) : h('em', {}, 'this key'));
    const item = add(h('li', {}, entry));
    if (path === tree.chosen) reveal(entry);
    return item;
  }

  /** @param {Bytes} unlisted the first entry that the list lacks */
  async function pinChosen(unlisted) {
    const { chosen } = tree;
    if (pinned !== undefined || !chosen.startsWith(prefix) || chosen < unlisted) return;
    const { value: entry } = await entries(prefix, tree.revision, chosen).next();
    if (entry && (entry.isFolder ? chosen.startsWith(entry.path) : chosen === entry.path))
      pinned = { path: entry.path, item: addEntry(entry) };
  }

  async function addPage() {
    list.setAttribute('aria-busy', 'true');
    try {
      let next = ahead ?? (await source.next());
      for (
        let n = 0;
        !next.done && n < PAGE && !tree.signal.aborted;
        n++, next = await source.next()
      ) {
        const reached = pinned !== undefined && pinned.path <= next.value.path ? pinned : undefined;
        if (reached) pinned = undefined;
        const item = reached?.path === next.value.path ? reached.item : addEntry(next.value);
        // "Show more" is gone, so the first new entry takes its focus.
        if (n === 0 && ahead)
          /** @type {HTMLElement | null} */ (item.querySelector('summary, a'))?.focus();
      }
      ahead = next;
      const more = h(
        'li',
        {},
        button('Show more', () => {
          more.remove();
          void addPage();
        }),
      );
      if (!next.done) {
        await pinChosen(next.value.path);
        add(more);
      } else if (list.childElementCount === 0) add(h('li', {}, note(noKeys(prefix))));
      else if (list.childElementCount === 1)
        list.querySelector('details')?.setAttribute('open', '');
    } catch (error) {
      add(h('li', {}, failure(error)));
    }
    list.removeAttribute('aria-busy');
  }

  void addPage();
  return list;
}

/**
 * Up and down go through the visible entries, left and right close and open folders.
 * @param {KeyboardEvent} event @returns whether it has handled the event
 */
function moveInTree({ key, target, currentTarget }) {
  if (!(target instanceof HTMLElement && currentTarget instanceof HTMLElement)) return false;
  const details = target.closest('details');
  if (key === 'ArrowUp' || key === 'ArrowDown') {
    const stops = [...currentTarget.querySelectorAll('summary, a, button')].filter(
      stop => !stop.closest('details:not([open]) > ul'),
    );
    const next = stops[stops.indexOf(target) + (key === 'ArrowUp' ? -1 : 1)];
    if (next instanceof HTMLElement) next.focus();
  } else if (key === 'ArrowRight' && details) details.open = true;
  else if (key === 'ArrowLeft' && details) {
    details.open = false;
    details.querySelector('summary')?.focus();
  } else return false;
  return true;
}

/** @type {import('../state.js').View} */
export function keysView(root, parameters, signal) {
  const asked = parameters.get('prefix') ?? '';
  const prefix = input({ value: asked, placeholder: 'all keys' });
  const past = asOf(parameters);
  const notices = h('div', { class: 'notices' });
  const left = h('section', { class: 'card tree', 'aria-label': 'Tree' });
  const right = h('section', { class: 'card details', 'aria-label': 'Key', tabindex: -1 });
  const mayCreate = state.edit && state.writable.length > 0 && past.isLatest;
  let isCreating = parameters.has('new') && (mayCreate || draftOf(NEW_KEY) !== undefined);
  /** Ends what was begun for the key that is shown. */
  let shown = new AbortController();
  /** @type {import('./as-of.js').Found['notice']} */
  let notice = () => false;

  /** @param {Bytes} key */
  const addressOf = (key, isNew = false) =>
    address('keys', { prefix: asked, ...past.shown, key: showKey(key), new: isNew ? '1' : '' });

  /** @type {Tree} */
  const tree = {
    revision: 0n,
    chosen: parseKey(parameters.get('key') ?? ''),
    signal,
    link: key =>
      h('a', {
        href: addressOf(key),
        'aria-current': key === tree.chosen && 'true',
        onclick: event => {
          if (event instanceof MouseEvent && (event.ctrlKey || event.metaKey || event.shiftKey))
            return;
          event.preventDefault();
          choose(key);
          // On a narrow screen the details are below the tree.
          if (right.offsetTop > left.offsetTop) right.focus();
        },
      }),
  };

  function showTree() {
    fill(
      left,
      !mayReadAll() && note('Only the keys that your user may read.'),
      listing(tree, parseKey(asked), 0),
      asked !== '' && matches(tree, parseKey(asked)),
    );
  }

  function showNotice() {
    fill(
      notices,
      notice(other => address('keys', { prefix: asked, ...other, key: showKey(tree.chosen) })),
    );
  }

  /** Shows a key, or the form for a new one beside it. @param {Bytes} key */
  function choose(key, isNew = false) {
    [tree.chosen, isCreating] = [key, isNew];
    // This keeps the folders open, which a change of location.hash would not.
    if (location.hash !== addressOf(key, isNew)) history.pushState(null, '', addressOf(key, isNew));
    for (const link of left.querySelectorAll('a'))
      link.ariaCurrent = link.hash === addressOf(key) ? 'true' : null;
    showChosen();
  }

  /** Builds all that depends on the chosen key: anything that was built elsewhere would stay with the former one. */
  function showChosen() {
    const { chosen } = tree;
    shown.abort();
    shown = new AbortController();
    const ended = AbortSignal.any([signal, shown.signal]);
    const cancelled = () => {
      choose(chosen);
      right.focus();
    };
    showNotice();
    if (isCreating) {
      const folderOfChosen = chosen.slice(0, chosen.lastIndexOf('/') + 1);
      const draft = draftOf(NEW_KEY) ?? newDraft(undefined, folderOfChosen);
      fill(right, h('h2', {}, 'New key'), editor(draft, cancelled, ended));
    } else if (chosen === '') fill(right, note('Choose a key to see its value and its history.'));
    else fill(right, showDetails(chosen, tree.revision, cancelled, ended));
  }

  /** A write may end long after the user has gone on to another key. @param {Event} event */
  function written(event) {
    const { key, isNew, treeChanged } = /** @type {CustomEvent<import('../writes.js').Written>} */ (
      event
    ).detail;
    if (isCreating ? isNew : key === tree.chosen) {
      choose(key);
      right.focus();
    }
    if (treeChanged) showTree();
  }

  function create() {
    choose(tree.chosen, true);
    right.querySelector('input')?.focus();
  }

  /** Nothing is read before the revision is known: the present would pass for the past. */
  async function showPanes() {
    notices.setAttribute('aria-busy', 'true');
    const found = await past.find();
    notices.removeAttribute('aria-busy');
    if (signal.aborted) return;
    notice = found.notice;
    if (found.revision === null) return showNotice();
    tree.revision = found.revision;
    updates.addEventListener('written', written, { signal });
    root.append(h('div', { class: 'panes' }, left, right));
    showTree();
    showChosen();
  }

  left.addEventListener('keydown', event => {
    if (!event.altKey && moveInTree(event)) event.preventDefault();
  });
  root.className = 'stack';
  fill(
    root,
    form(
      'toolbar',
      () =>
        go(address('keys', { prefix: prefix.value, ...past.typed(), key: showKey(tree.chosen) })),
      field('Prefix, or part of a name', prefix),
      past.field,
      h('button', {}, 'Show'),
      mayCreate && button('New key', create, 'primary'),
    ),
    notices,
  );
  void showPanes();
}
