// The page of `dscheck step`: sends the commands of session.py, and draws the views of view.py.
// Every string of a view becomes a text node. Only the diagram is markup, in which the server has escaped all text.
const token = new URLSearchParams(location.search).get('token');
const POLL_MILLISECONDS = 500;
const MIN_SCALE = 0.7;
const DIAGRAM_PADDING = 8;  // pixels
const byId = id => document.getElementById(id);

let view = null;
let failure = '';  // why the latest request got no reply
let searched = null;  // during a search, the number of its states
let queue = Promise.resolve();
let pending = 0;
const opened = {};  // the sections that the user has opened or closed

function create(name, attributes, ...children) {
  const node = document.createElement(name);
  for (const [key, value] of Object.entries(attributes)) {
    if (key.startsWith('on')) node.addEventListener(key.slice(2), value);
    else if (value !== false && value !== undefined) node.setAttribute(key, value);
  }
  node.append(...flatten(children));
  return node;
}
const flatten = children => children.flat(Infinity).filter(Boolean);
const fill = (id, ...children) => byId(id).replaceChildren(...flatten(children));
const line = (text, role = '') => create('div', { class: `line ${role}` }, text);
const note = (...parts) => create('p', { class: 'note' }, parts);

// -- requests

async function post(path, body) {
  let response;
  try {
    response = await fetch(path, { method: 'POST', headers: { 'X-Token': token }, body: JSON.stringify(body) });
  } catch {
    throw new Error('dscheck step does not reply. If it has ended, start it again, and open its new URL.');
  }
  if (!response.ok) throw new Error(await response.text());
  return response.json();
}

// Commands run in order. One that depends on the position is a function, which is called when its turn comes.
function send(command, { isQuiet = false } = {}) {
  if (!isQuiet) document.body.setAttribute('aria-busy', ++pending > 0);
  queue = queue.then(async () => {
    let reply = {};
    try {
      const request = typeof command === 'function' ? command() : command;
      if (request) reply = await post('/command', { ...request, opened });
      if (failure && !isQuiet) { failure = ''; drawMessages(); }
      if (reply.view) draw(reply.view);
    } catch (error) {
      if (failure !== error.message) { failure = error.message; drawMessages(); }
    }
    if (!isQuiet) document.body.setAttribute('aria-busy', --pending > 0);
    return reply;
  });
  return queue;
}

const goTo = find => send(() => {
  const position = find();
  return position >= 0 && position <= view.length && position !== view.position && { command: 'go', position };
});
const walk = steps => send({ command: 'walk', steps });

async function search() {
  if (searched !== null) return post('/progress', { stop: true });
  const { kind, name = null } = byId('target').selectedOptions[0].dataset;
  const show = states => { searched = states; byId('search').textContent = states === null ? 'Search' : 'Stop'; drawMessages(); };
  const timer = setInterval(async () => {
    const { states } = await post('/progress', {});
    if (searched !== null) show(states);
  }, POLL_MILLISECONDS);
  show(0);
  await send({ command: 'search', kind, name, seconds: Number(byId('seconds').value) });
  clearInterval(timer);
  show(null);
}

async function save() {
  const { file, text } = await send({ command: 'save' });
  if (!file) return;
  const url = URL.createObjectURL(new Blob([`${text}\n`], { type: 'application/json' }));
  create('a', { href: url, download: file }).click();
  view.notice = { role: 'note', text: `Downloaded the run. To check it again: dscheck replay ${file}`, details: [] };
  drawMessages();
}

async function openFile() {
  const [file] = byId('file').files;
  if (file) send({ command: 'load', name: file.name, text: await file.text() });
  byId('file').value = '';
}

async function poll() {
  if (view && !pending && !document.hidden) await send(() => ({ command: 'poll', version: view.version }), { isQuiet: true });
  setTimeout(poll, POLL_MILLISECONDS);
}

// -- drawing

function draw(next) {
  const previous = view;
  const focused = document.activeElement.dataset.key;
  const focusedMove = listMoves().indexOf(document.activeElement);
  view = next;
  document.title = `${view.model} · dscheck step`;
  fill('model', view.model);
  fill('params', view.params);
  fill('position', `${view.position} of ${view.length}`);
  byId('first').disabled = byId('back').disabled = view.position === 0;
  byId('last').disabled = byId('forward').disabled = view.position === view.length;
  drawTargets();
  drawMessages();
  drawSteps();
  drawState();
  drawCode();
  drawPreview(null);
  fill('properties', (view.properties ?? []).map(drawProperty),
    view.properties?.length === 0 && note('The model has none. Mark a method with @always.'));
  if (previous?.position !== view.position) reveal(byId('state'), byId('state').querySelector('td.changed'), 24);
  if (previous?.diagram !== view.diagram || previous.position !== view.position) drawDiagram();
  // The focus stays on the same step or section. If that step is gone, it stays at its place in the list.
  const moves = listMoves(), same = [...document.querySelectorAll('[data-key]')].find(node => node.dataset.key === focused);
  if (focused) (same ?? moves[Math.min(focusedMove, moves.length - 1)])?.focus({ preventScroll: true });
}

function drawTargets() {
  const chosen = byId('target').value;
  const option = (kind, name, text) => create('option', { 'data-kind': kind, 'data-name': name }, text);
  fill('target', option('violation', undefined, 'any violation'),
    (view.goals ?? []).map(name => option('goal', name, `goal: ${name}`)),
    (view.targets ?? []).map(name => option('violation', name, `violation of ${name}`)),
    option('violation', 'deadlock', 'deadlock'));
  byId('target').value = chosen;
  if (!byId('target').value) byId('target').selectedIndex = 0;
}

function drawMessages() {
  const box = (role, text, ...details) =>
    create('div', { class: `message-box is-${role}` }, create(role === 'bad' ? 'strong' : 'span', {}, text), details);
  const detail = text => create('div', { class: 'detail' }, text);
  const { notice, fileError, error, violations = [], remarks = [] } = view ?? {};
  fill('messages',
    failure && box('bad', failure),
    searched !== null ? box('note', `Searching: ${searched.toLocaleString('en')} states so far`)
      : notice && box(notice.role, notice.text, notice.details.map(detail)),
    fileError && box('bad', 'The edited model cannot be loaded, so this is still the previous one', line(fileError)),
    error && box('bad', 'The model is invalid in this state', line(error)),
    violations.map(({ headline, lines, facts }) =>
      box('bad', headline, lines.map(({ text, role }) => line(text, role === 'change' ? '' : role)), facts.map(detail))),
    remarks.length > 0 && box('note', remarks.join(' ')));
}

// A section whose content the server sends only while it is open.
function drawSection(key, isOpen, attributes, summary, content) {
  const toggle = event => { event.preventDefault(); opened[key] = !isOpen; send({ command: 'show' }); };
  return create('details', { ...attributes, open: isOpen && '' },
    create('summary', { 'data-key': key, onclick: toggle }, summary), content);
}

const drawValues = values => values.map(([name, value]) => line(`${name} = ${value}`, 'value'));

const listMoves = () => [...byId('steps').querySelectorAll('.move')];

function drawSteps() {
  const words = byId('filter').value.toLowerCase().split(/\s+/);
  const matches = text => words.every(word => text.toLowerCase().includes(word));
  const groups = (view.groups ?? []).map(({ actor, enabled, raising, key, count, disabled }) => [
    create('h3', {}, actor || (view.groups.length > 1 ? 'model and network' : 'model')),
    enabled.filter(step => matches(`${step.label} ${step.chosen}`)).map(drawMove),
    raising.filter(matches).map(text => create('div', { class: 'entry' }, line(text, 'bad'))),
    count > 0 && drawSection(key, disabled !== null, {}, `${count} disabled`,
      disabled?.filter(step => matches(step.label)).map(drawDisabled))]);
  fill('steps', view.initial && drawInitialStates(view.initial, matches), groups);
}

function drawInitialStates({ count, current, states }, matches) {
  const restart = index => send({ command: 'restart', index });
  const buttons = states.map((text, index) => matches(text) && create('button',
    { class: 'move', 'aria-pressed': String(index === current), 'data-key': `initial ${index}`, onclick: () => restart(index) },
    text || `state ${index}`));
  const number = create('input', { type: 'number', min: 0, max: count - 1, value: current, 'data-key': 'initial',
    'aria-label': 'Number of the initial state', onchange: event => restart(Number(event.target.value)) });
  return [create('h3', {}, `${count.toLocaleString('en')} initial states`), create('div', { id: 'initial' }, buttons),
    count > states.length && note(`The first ${states.length} are listed. Go to number `, number)];
}

function drawMove({ index, label, chosen, kind, isStuttering, visit }) {
  const { version } = view;
  const tag = [isStuttering && 'no change', visit].filter(Boolean).join(', ');
  const preview = async ({ currentTarget: button }) => {
    const isWanted = () => button.matches(':hover, :focus');
    const { step } = await send(() => isWanted() && { command: 'preview', index, version }, { isQuiet: true });
    if (step && isWanted()) drawPreview(step);
  };
  const [name] = label.match(/^[^( ]*/), [rest, ...words] = label.slice(name.length).split(' ');
  return create('button', {
    class: `move ${kind} ${visit} ${isStuttering ? 'stuttering' : ''}`, 'data-key': `step ${label} ${chosen}`,
    onclick: () => { byId('filter').value = ''; send({ command: 'take', index, version }); },  // it would hide the next steps
    onmouseenter: preview, onfocus: preview, onmouseleave: () => drawPreview(null), onblur: () => drawPreview(null),
  }, tag && create('span', { class: 'tag' }, tag), create('b', {}, name), rest,
  words.map(word => [' ', create('span', { class: 'word' }, word)]),  // no line break within s1->s2
  chosen && create('span', { class: 'soft' }, ` choose ${chosen}`));
}

function drawDisabled({ label, reasons, place, source }) {
  const introduce = index => ['requires', 'which fails because this is false:'][index] ?? 'and this:';
  return create('div', { class: 'entry' },
    place && create('span', { class: 'tag', title: source }, place), line(label, 'name'),
    reasons.map(({ condition, values }, index) =>
      [line([create('span', { class: 'soft' }, `${introduce(index)} `), condition]), drawValues(values)]));
}

function drawPreview(step) {
  for (const cell of byId('state').querySelectorAll('td'))
    cell.classList.toggle('previewed', step !== null && Object.hasOwn(step.before, cell.dataset.variable));
  if (step) return fill('preview', create('div', { class: 'note' }, 'This step would do:'), drawEffects(step));
  const keys = (names, text) => [names.map(name => [create('kbd', {}, name), ' ']), `${text} `];
  fill('preview', note('Point at a step to see what it would do.'),
    note(keys(['↑', '↓'], 'select,'), keys(['Enter'], 'take,'), keys(['←', '→'], 'back and forward,'), keys(['R'], 'random step')),
    note(view.isEditable ? 'Saving the model\'s file reloads it.' : 'dscheck new makes a copy to edit.'));
}

const drawEffects = ({ effects }) => effects.length ? effects.map(({ text, role }) => line(text, role)) : line('no change', 'soft');

function drawState() {
  const { last, tables, inFlight, hasMessages, position, repeats } = view;
  fill('when', position ? `State after step ${position}` : 'Initial state', last && create('code', { title: last.label }, last.label),
    repeats && create('span', { class: 'tag' }, repeats));
  const cell = (variable, value) => {
    const isChanged = last !== null && Object.hasOwn(last.before, variable);
    return create('td', { class: isChanged && 'changed', title: isChanged && `was ${last.before[variable]}`, 'data-variable': variable },
      /\n|\S{40}/.test(value) ? value.split('\n').map(text => create('div', {}, text)) : value);
  };
  const table = ({ owners, rows }) => create('table', {},
    create('thead', {}, create('tr', {}, create('th', {}), owners.map(owner => create('th', {}, owner || 'model')))),
    create('tbody', {}, rows.map(([name, values]) => create('tr', {}, create('th', {}, name),
      owners.map((owner, index) => cell(owner ? `${owner}.${name}` : name, values[index]))))));
  const messages = inFlight.map(text => line(text, last?.sent.includes(text) ? 'changed' : ''));
  const ofModel = tables.filter(({ owners }) => !owners[0]), ofNodes = tables.filter(({ owners }) => owners[0]);
  fill('state', create('div', { class: 'tables' }, [...ofNodes, ...ofModel].map(table)),
    (hasMessages || inFlight.length > 0) && [create('h3', {}, `in flight: ${inFlight.length || 'nothing'}`), create('div', { class: 'flight' }, messages)],
    last && [create('h3', {}, 'the last step'), drawEffects(last)]);
}

function drawCode() {
  byId('code-panel').hidden = view.code.length === 0;
  const row = file => ({ number, text, marks, hasMoved }, index) =>
    create('tr', { class: `${marks.length ? 'current' : ''} ${hasMoved ? 'moved' : ''} ${index ? '' : 'gap'}` },
      create('td', { class: 'marks' }, marks.length > 0 && `${marks.join(' ')} ▸`),
      create('td', { class: 'soft', title: file }, String(number)), create('td', {}, text));
  fill('code', create('table', {}, view.code.map(({ file, lines }) => lines.map(row(file)))));
  reveal(byId('code'), byId('code').querySelector('.moved') ?? byId('code').querySelector('.current'), 0);
}

function drawProperty({ key, name, kind, holds, isViolated, text, description, place, cases, moreCases }) {
  const [mark, role] = isViolated ? ['✕', 'bad'] : holds ? ['✓', 'good'] : holds === null ? ['○', 'soft'] : ['–', 'soft'];
  const summary = [create('b', { class: role }, mark),
    create('span', {}, create('code', {}, name), ' ', create('span', { class: 'soft' }, text))];
  const drawCase = one => create('div', { class: 'entry' }, one.arguments && line(`${one.arguments}: ${one.text}`, 'name'),
    one.reasons.map(({ condition, values }) => [line(condition), drawValues(values)]));
  const content = cases && [note(`@${kind}, ${place}. ${description}`), cases.map(drawCase), moreCases > 0 && note(`and ${moreCases} more`)];
  return drawSection(key, cases !== null, { class: isViolated && 'violated' }, summary, content);
}

function drawDiagram() {
  const panel = byId('diagram');
  if (!view.diagram) return fill('diagram', note('The sequence diagram appears here, once you take a step.'));
  const svg = document.adoptNode(new DOMParser().parseFromString(view.diagram, 'image/svg+xml').documentElement);
  const { width, height } = svg.viewBox.baseVal, stripes = [...svg.querySelectorAll('.stripe')];
  const findStripe = number => stripes.find(stripe => Number(stripe.dataset.step) === number);
  for (const stripe of stripes) stripe.addEventListener('click', () => goTo(() => Number(stripe.dataset.step)));
  findStripe(view.position)?.classList.add('now');

  // A run is scaled down to fit the panel, as long as its text stays readable.
  const fitting = (panel.clientHeight - DIAGRAM_PADDING) / height;
  svg.style.minWidth = `${MIN_SCALE * width}px`;
  if (fitting >= MIN_SCALE && fitting < 1) svg.style.width = `${fitting * width}px`;

  // The steps after the current one are pale.
  const next = findStripe(view.position + 1)?.querySelector('rect');
  if (next) {
    const veil = svg.appendChild(next.cloneNode());
    veil.setAttribute('class', 'ahead');
    veil.setAttribute('height', height);
  }

  // The names of the lanes stay in sight: a copy of them covers the top of the diagram.
  const lanes = svg.cloneNode(), headerHeight = 38;
  lanes.classList.add('lanes');
  lanes.setAttribute('aria-hidden', true);
  lanes.setAttribute('viewBox', `0 0 ${width} ${headerHeight}`);
  lanes.setAttribute('height', headerHeight);
  lanes.append(...[...svg.querySelectorAll('.lane')].map(lane => lane.cloneNode(true)));
  const { scrollTop } = panel;
  panel.replaceChildren(lanes, svg);
  const covered = lanes.getBoundingClientRect().height;
  svg.style.marginTop = `${-covered}px`;

  panel.scrollTop = view.position === view.length ? panel.scrollHeight : view.position && scrollTop;
  reveal(panel, findStripe(view.position), covered);
}

// Scroll a panel, but not the window, to an element that is out of sight. A header covers the top of the panel.
function reveal(panel, node, covered) {
  const box = node?.getBoundingClientRect(), frame = panel.getBoundingClientRect();
  if (box && (box.top < frame.top + covered || box.bottom > frame.bottom))
    panel.scrollTop += box.top - frame.top - Math.max(covered, (frame.height - box.height) / 2);
}

// -- input

function moveFocus(delta) {
  const moves = listMoves(), index = moves.indexOf(document.activeElement);
  moves.at(index < 0 ? Math.min(delta, 0) : (index + delta) % moves.length)?.focus();
}

const buttons = {
  first: () => goTo(() => 0),
  back: () => goTo(() => view.position - 1),
  forward: () => goTo(() => view.position + 1),
  last: () => goTo(() => view.length),
  walk: () => walk(Math.round(Number(byId('count').value))),
  open: () => byId('file').click(),
  search,
  save,
};
const shortcuts = {
  Home: buttons.first, ArrowLeft: buttons.back, ArrowRight: buttons.forward, End: buttons.last,
  ArrowDown: () => moveFocus(1), ArrowUp: () => moveFocus(-1), '/': () => byId('filter').select(),
  r: () => walk(1), w: buttons.walk, f: search, s: save, o: buttons.open,
};
const filterKeys = {
  ArrowDown: () => moveFocus(1),
  Enter: () => listMoves()[0]?.click(),
  Escape: () => { byId('filter').value = ''; byId('filter').blur(); drawSteps(); },
};

for (const [id, action] of Object.entries(buttons)) byId(id).addEventListener('click', action);
byId('file').addEventListener('change', openFile);
byId('filter').addEventListener('input', drawSteps);
addEventListener('keydown', event => {
  const { id, tagName } = event.target, isField = tagName === 'INPUT' || tagName === 'SELECT';
  const fieldKeys = { filter: filterKeys, count: { Enter: buttons.walk }, seconds: { Enter: search } };
  const action = (isField ? fieldKeys[id] : shortcuts)?.[event.key.length === 1 ? event.key.toLowerCase() : event.key];
  if (!action || !view || event.ctrlKey || event.metaKey || event.altKey) return;
  event.preventDefault();
  if (!(event.repeat && pending)) action();  // a key that is held down must not get ahead of the server
});

send({ command: 'show' }).then(poll);
