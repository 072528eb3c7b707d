// The state inspector: shows the state after the step that is selected by pointer or arrow keys.
const trace = JSON.parse(document.getElementById('data').textContent);
const stripes = [...document.querySelectorAll('.stripe')];
const panel = document.getElementById('state');
const create = (name, text, kind) => { const node = document.createElement(name);
  if (text !== undefined) node.textContent = text; if (kind) node.className = kind; return node; };
const first = stripes.length ? +stripes[0].dataset.step : 1;
let current = trace.steps.length;
const show = index => {
  current = Math.min(Math.max(index, 0), trace.steps.length);
  for (const stripe of stripes) stripe.classList.toggle('now', +stripe.dataset.step === current);
  const values = new Map(), changed = new Set();
  for (const step of trace.steps.slice(0, current)) for (const [name, value] of step.changes) values.set(name, value);
  if (current) for (const [name] of trace.steps[current - 1].changes) changed.add(name);
  const relation = document.querySelector('.stripe.now.rejected') ? 'Before' : 'After';  // it was not taken
  document.getElementById('when').textContent = current ? `${relation} step ${current}` : 'At the start';
  const { label, effects } = current ? trace.steps[current - 1] : { label: '', effects: [] };
  document.getElementById('label').textContent = label;
  document.getElementById('effects').textContent = effects.join('\n');
  panel.replaceChildren();
  for (const { owners, rows } of trace.start) {
    const table = create('table'), head = create('tr');
    head.append(create('th'), ...owners.map(owner => create('th', owner || 'model')));
    table.append(head);
    for (const [variable, start] of rows) {
      let row = table.appendChild(create('tr')); row.append(create('th', variable));
      owners.forEach((owner, index) => { const name = owner ? `${owner}.${variable}` : variable;
        const cell = create('td', '', changed.has(name) ? 'changed' : ''), value = values.get(name) ?? start[index];
        const lines = value.split('\n');  // a listing may have several
        for (const text of lines) { const line = lines.length > 1 ? cell.appendChild(create('div')) : cell;
          for (const part of text.split(/(?<=[(=])(?!>)/)) line.append(part, create('wbr')); }  // allow line breaks after ( and =
        if (owners.length === 1 && /\n|\S{40}/.test(value)) { row = table.appendChild(create('tr')); cell.colSpan = 2; }  // it needs the full width
        row.append(cell); }); }
    panel.append(table); }
  if (trace.inFlight.some(list => list.length)) {
    const before = current ? trace.inFlight[current - 1] : [], list = create('ul');
    for (const message of trace.inFlight[current])
      list.append(create('li', message, before.includes(message) ? '' : 'new'));
    panel.append(create('h3', 'in flight'), list.children.length ? list : create('p', 'nothing', 'note')); } };
const move = (delta, block) => { show(current + delta); stripes[Math.max(0, current - first)]?.scrollIntoView({ block }); };
if (panel) {
  const parts = document.querySelector('.story'), diagram = document.querySelector('.story .wide');
  const arrange = () => { parts.classList.remove('broad');
    parts.classList.toggle('broad', diagram.scrollWidth > diagram.clientWidth); };
  arrange(); addEventListener('resize', arrange);
  for (const stripe of stripes) for (const event of ['mouseenter', 'click'])
    stripe.addEventListener(event, () => show(+stripe.dataset.step));
  addEventListener('keydown', event => {
    const delta = { ArrowUp: -1, ArrowLeft: -1, ArrowDown: 1, ArrowRight: 1 }[event.key];
    if (!delta) return;
    event.preventDefault(); move(delta, 'nearest'); });
  document.querySelectorAll('aside button').forEach((button, index) =>
    button.addEventListener('click', () => move(index ? 1 : -1, 'center')));  // centre, because the panel may cover the bottom
  show(current); }
