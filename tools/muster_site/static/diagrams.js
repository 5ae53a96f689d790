// Replaces the source of each Mermaid diagram with its picture.
mermaid.initialize({ startOnLoad: false, theme: "neutral" });
document.querySelectorAll(".diagram").forEach(async (block, number) => {
  block.innerHTML = (await mermaid.render(`diagram-${number}`, block.textContent)).svg;
});
