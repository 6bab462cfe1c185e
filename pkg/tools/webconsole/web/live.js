// Replaces the parts of the page that change. Without this script the browser loads the whole page again every few seconds.
(function () {
  'use strict';
  const lost = document.getElementById('lost'), held = new Map(), silence = 2000;
  let pressed = 0, heard = Date.now(), opened, source, title = document.title;

  function put(html, id) {
    const box = document.getElementById(id), active = document.activeElement;
    if (!box) { location.reload(); return; }
    const at = box.getBoundingClientRect(), inside = box.contains(active), folds = new Map();
    // A button does not move under a finger, and a list that grows at its top waits while somebody reads further down.
    if (Date.now() - pressed < 700 || (id === 'events' || id === 'history') && at.top < -40 && at.bottom > 0) { return; }
    const link = inside && active.getAttribute('href'), fold = inside && active.tagName === 'SUMMARY' && active.parentNode.dataset.key;
    box.querySelectorAll('details').forEach(d => folds.set(d.dataset.key, d.open));
    box.innerHTML = html; // escaped by the server
    box.querySelectorAll('details').forEach(d => {
      d.open = folds.get(d.dataset.key) ?? d.open;
      if (d.dataset.key === fold) { d.firstChild.focus({ preventScroll: true }); }
    });
    held.delete(id);
    if (at.bottom < 0) { window.scrollBy(0, box.getBoundingClientRect().bottom - at.bottom); }
    if (link) { [...box.querySelectorAll('a')].find(a => a.getAttribute('href') === link)?.focus({ preventScroll: true }); }
  }

  function open() {
    source?.close();
    opened = Date.now();
    source = new EventSource(location.pathname + (location.search ? location.search + '&' : '?') + 'live');
    source.onmessage = m => {
      const news = JSON.parse(m.data);
      if (news.title === '') { location.reload(); return; } // the page is about something that is gone
      heard = Date.now();
      title = news.title ?? title;
      Object.entries(news.parts ?? {}).forEach(([id, html]) => held.set(id, html));
      check();
    };
  }

  function check() {
    const now = Date.now(), old = now - heard > silence, since = new Date(heard).toLocaleTimeString([], { timeZoneName: 'short' });
    if (old) { lost.querySelector('span').textContent = since; }
    lost.hidden = !old;
    document.body.className = old ? 'old' : '';
    document.title = old || document.hidden ? '? No news since ' + since : title;
    if (old && !document.hidden && now - opened > 2 * silence) { open(); } // a connection may end without a word
    held.forEach(put);
  }

  // Browsers allow few connections to a server. A window that nobody sees has none, and its title does not pretend to know.
  document.addEventListener('visibilitychange', () => {
    if (document.hidden) { source.close(); } else { open(); }
    check();
  });
  document.addEventListener('pointerdown', () => { pressed = Date.now(); });
  document.cookie = 'holdfast-zone=' + Intl.DateTimeFormat().resolvedOptions().timeZone + ';path=/;SameSite=Strict';
  open();
  setInterval(check, 200);
}());
