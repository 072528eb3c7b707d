// Tooltips, arrow-key navigation, and scrolling each timeline to its violation.
const highlight = (element, on) => { const section = element.closest('section');
  for (const li of section.querySelectorAll(`li[data-for="${element.dataset.edge}"]`)) li.classList.toggle('lit', on); };
for (const element of document.querySelectorAll('[data-tip]')) {
  element.addEventListener('mousemove', e => showTip(element.dataset.tip, e.clientX, e.clientY));
  element.addEventListener('focus', () => { const box = element.getBoundingClientRect(); showTip(element.dataset.tip, box.left, box.bottom); });
  for (const leave of ['mouseleave', 'blur']) element.addEventListener(leave, hideTip);
  if (element.dataset.edge !== undefined) {
    element.addEventListener('mouseenter', () => highlight(element, true));
    element.addEventListener('mouseleave', () => highlight(element, false)); } }
for (const li of document.querySelectorAll('li[data-for]')) {
  const edge = li.closest('section').querySelector(`[data-edge="${li.dataset.for}"]`);
  if (edge) { li.addEventListener('mouseenter', () => edge.classList.add('lit'));
    li.addEventListener('mouseleave', () => edge.classList.remove('lit')); } }
addEventListener('keydown', e => { if (e.key !== 'ArrowRight' && e.key !== 'ArrowLeft') return;
  const bars = [...document.querySelectorAll('.bar')]; if (!bars.length) return;
  const index = bars.indexOf(document.activeElement) + (e.key === 'ArrowRight' ? 1 : -1);
  bars[Math.max(0, Math.min(index, bars.length - 1))].focus(); e.preventDefault(); });
for (const box of document.querySelectorAll('.centred')) {
  const witness = box.querySelectorAll('.proof rect');
  const target = box.querySelector('.stuck rect') || witness[witness.length - 1];
  const names = box.querySelector('.names');
  box.addEventListener('scroll', () => names.setAttribute('transform', `translate(${box.scrollLeft},0)`));
  if (!target) continue;
  const left = bar => +bar.getAttribute('x'), right = bar => left(bar) + +bar.getAttribute('width');
  const edge = +names.querySelector('rect').getAttribute('width') + 4;
  // Show the whole witness if it fits, and otherwise its last operation.
  const bars = [...witness, target], start = Math.min(...bars.map(left)), end = Math.max(...bars.map(right));
  if (end - start + edge + 20 < box.clientWidth) {
    if (end + 20 > box.clientWidth) box.scrollLeft = (start + end - edge - box.clientWidth) / 2 + 6;
    continue; }
  box.scrollLeft = (left(target) + right(target) - box.clientWidth) / 2;
  // If the process labels cover the start of a nearby bar, scroll back to show it.
  const covered = [...box.querySelectorAll('.bar rect')].filter(bar =>
    left(bar) < box.scrollLeft + edge && right(bar) > box.scrollLeft + edge).map(left);
  const near = covered.filter(x => x > box.scrollLeft + edge - 160);
  if (near.length) box.scrollLeft = Math.min(...near) - edge; }
// The sequence diagram of a simulated run opens at its witness or failure.
for (const box of document.querySelectorAll('.run')) {
  const target = box.querySelector('#witness, .failure');
  const offset = target ? target.getBoundingClientRect().top - box.getBoundingClientRect().top : 0;
  if (offset > box.clientHeight * 0.7) box.scrollTop = offset - box.clientHeight * 0.4; }
