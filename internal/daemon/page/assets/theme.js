// Before the first paint, so that nothing flashes. The theme is all that is kept (O-56).
document.documentElement.dataset.theme = localStorage.getItem('theme') || 'auto';
