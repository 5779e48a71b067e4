// Draws the page's Mermaid diagrams. That changes the page's height, so the anchor is scrolled to again.

mermaid.initialize({ startOnLoad: false, sequence: { mirrorActors: false } });
mermaid.run().finally(() => document.querySelector(":target")?.scrollIntoView({ behavior: "instant" }));
