// The view "Keys": the tree, beside the key that is chosen.
//
// The store has no folders: the tree divides the keys at their slashes.  Revision 0n stands for the latest.

import { parseKey, prefixRange, showKey } from '../bytes.js';
import { address, button, failure, field, fill, form, h, input, keyName, note } from '../dom.js';
import { state } from '../state.js';
import { entries } from '../tree.js';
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

/**
 * A list of the keys and folders below a prefix, which fills itself a page at a time.
 * @param {Tree} tree @param {Bytes} prefix @param {number} cut how many bytes of each name the folders above show
 */
function listing(tree, prefix, cut) {
  const list = h('ul');
  const source = entries(prefix, tree.revision);
  /** The entry after a full page. @type {Awaited<ReturnType<typeof source.next>> | undefined} */
  let ahead;

  async function addPage() {
    list.setAttribute('aria-busy', 'true');
    try {
      let next = ahead ?? (await source.next());
      for (
        let n = 0;
        !next.done && n < PAGE && !tree.signal.aborted;
        n++, next = await source.next()
      ) {
        const { path, isFolder } = next.value;
        const entry = isFolder ? folder(tree, path, cut) : tree.link(path);
        // A key that ends with a slash is within the folder of that name, and has no name left to show.
        if (!isFolder)
          entry.append(path.length > cut ? keyName(path.slice(cut)) : h('em', {}, 'this key'));
        list.append(h('li', {}, entry));
        // "Show more" is gone, so the first new entry takes its focus.
        if (n === 0 && ahead) (entry.querySelector('summary') ?? entry).focus();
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
      if (!next.done) list.append(more);
      else if (list.childElementCount === 0)
        list.append(h('li', {}, note(prefix === '' ? 'No keys.' : 'No keys begin with this.')));
      else if (list.childElementCount === 1)
        list.querySelector('details')?.setAttribute('open', '');
    } catch (error) {
      list.append(h('li', {}, failure(error)));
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
  const asked = {
    prefix: parameters.get('prefix') ?? '',
    revision: /^[1-9]\d{0,18}$/.exec(parameters.get('revision') ?? '')?.[0] ?? '',
  };
  const prefix = input({ value: asked.prefix, placeholder: 'all keys' });
  const revision = input({
    value: asked.revision,
    placeholder: 'latest',
    inputmode: 'numeric',
    pattern: '[1-9][0-9]{0,18}',
    size: 12,
  });
  const left = h('section', { class: 'card tree', 'aria-label': 'Tree' });
  const right = h('section', { class: 'card details', 'aria-label': 'Key', tabindex: -1 });

  /** @param {Bytes} key */
  const addressOf = key => address('keys', { ...asked, key: showKey(key) });

  /** @type {Tree} */
  const tree = {
    revision: BigInt(asked.revision),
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
    const [first] = state.readable;
    const mayReadAll = first?.start === '' && first.end === prefixRange('').end;
    fill(
      left,
      !mayReadAll && note('Only the keys that your user may read.'),
      listing(tree, parseKey(asked.prefix), 0),
      asked.prefix !== '' && matches(tree, parseKey(asked.prefix)),
    );
  }

  /** @param {Bytes} key */
  function choose(key) {
    tree.chosen = key;
    // This keeps the folders open, which a change of location.hash would not.
    if (location.hash !== addressOf(key)) history.pushState(null, '', addressOf(key));
    for (const link of left.querySelectorAll('a'))
      link.ariaCurrent = link.hash === addressOf(key) ? 'true' : null;
    showChosen();
  }

  function showChosen() {
    fill(
      right,
      tree.chosen === ''
        ? note('Choose a key to see its value and its history.')
        : showDetails(tree.chosen, tree.revision, written),
    );
  }

  /** Called after the user has changed a key. @param {Bytes} key @param {boolean} treeChanged */
  function written(key, treeChanged) {
    choose(key);
    if (treeChanged) showTree();
    right.focus();
  }

  /** Submits the toolbar.  A new address makes main.js build the view again. */
  function apply() {
    const wanted = address('keys', {
      prefix: prefix.value,
      revision: revision.value,
      key: showKey(tree.chosen),
    });
    if (wanted !== location.hash) location.hash = wanted;
    else {
      showTree();
      showChosen();
    }
  }

  function create() {
    const folderOfChosen = tree.chosen.slice(0, tree.chosen.lastIndexOf('/') + 1);
    fill(
      right,
      h('h2', {}, 'New key'),
      editor(folderOfChosen, undefined, key => written(key, true), showChosen),
    );
    right.querySelector('input')?.focus();
  }

  left.addEventListener('keydown', event => {
    if (!event.altKey && moveInTree(event)) event.preventDefault();
  });
  root.className = 'stack';
  fill(
    root,
    form(
      'toolbar',
      apply,
      field('Prefix, or part of a name', prefix),
      field('As of revision', revision),
      h('button', {}, 'Show'),
      state.edit &&
        state.writable.length > 0 &&
        tree.revision === 0n &&
        button('New key', create, 'primary'),
    ),
    tree.revision > 0n &&
      h(
        'p',
        { class: 'notice' },
        `This is the store as of revision ${tree.revision}. `,
        h(
          'a',
          { href: address('keys', { prefix: asked.prefix, key: showKey(tree.chosen) }) },
          'Show the latest',
        ),
      ),
    h('div', { class: 'panes' }, left, right),
  );
  showTree();
  showChosen();
}
