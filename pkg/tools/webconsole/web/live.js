// Replaces the parts of the page that change. Without this script the browser loads the whole page again every few seconds.
(function () {
  'use strict';
  var lost = document.getElementById('lost'), held = {}, pressed = 0, heard, source;

  // busy: somebody selects a text here, or is about to click. Not for long: nobody may take an old state for the present one, and a
  // browser does not always tell that a button was released.
  function busy(box, since) {
    var s = window.getSelection(), now = Date.now();
    return now - pressed < 2000 || now - since < 15000 && s && !s.isCollapsed && box.contains(s.anchorNode);
  }

  function put(id) {
    var box = document.getElementById(id), at = box && box.getBoundingClientRect(), active = document.activeElement, link, fold, opened;
    if (!box) { location.reload(); return; }
    // A list that grows at its top waits while somebody reads further down.
    if (busy(box, held[id].since) || (id === 'events' || id === 'history') && at.top < -40 && at.bottom > 0) { return; }
    link = box.contains(active) && active.getAttribute('href');
    fold = box.contains(active) && active.tagName === 'SUMMARY' && active.parentNode.dataset.key;
    opened = [].map.call(box.querySelectorAll('details[open]'), function (d) { return d.dataset.key; });
    box.innerHTML = held[id].html; // escaped by the server
    box.querySelectorAll('details').forEach(function (d) {
      d.open = opened.includes(d.dataset.key);
      if (d.dataset.key === fold) { d.firstChild.focus({ preventScroll: true }); }
    });
    delete held[id];
    if (at.bottom < 0) { window.scrollBy(0, box.getBoundingClientRect().bottom - at.bottom); }
    if (link) {
      [].some.call(box.querySelectorAll('a'), function (a) {
        if (a.getAttribute('href') === link) { a.focus({ preventScroll: true }); return true; }
      });
    }
  }

  function open() {
    source = new EventSource(location.pathname + (location.search ? location.search + '&' : '?') + 'live');
    source.onmessage = function (m) {
      var news = JSON.parse(m.data);
      heard = new Date();
      if (news.title === '') { location.reload(); return; } // the page is about something that is gone
      if (news.title) { document.title = news.title; }
      Object.keys(news.parts || {}).forEach(function (id) {
        held[id] = { html: news.parts[id], since: held[id] ? held[id].since : Date.now() };
      });
      Object.keys(held).forEach(put);
    };
  }

  function check() {
    var old = !document.hidden && new Date() - heard > 6000;
    if (old && lost.hidden) { lost.querySelector('span').textContent = heard.toLocaleTimeString(); }
    if (lost.hidden === old) { lost.hidden = !old; document.body.className = old ? 'old' : ''; }
    if (old && source.readyState === 2) { open(); }
    Object.keys(held).forEach(put);
  }

  // Browsers allow few connections to a server. A window that nobody sees has none, and its title does not pretend to know.
  document.addEventListener('visibilitychange', function () {
    source.close();
    if (document.hidden) { document.title = '? ' + document.title.slice(2); } else { heard = new Date(); open(); }
  });
  document.addEventListener('pointerdown', function () { pressed = Date.now(); });
  ['pointerup', 'pointercancel'].forEach(function (e) { document.addEventListener(e, function () { setTimeout(function () { pressed = 0; }, 300); }); });
  heard = new Date();
  open();
  setInterval(check, 1000);
}());
