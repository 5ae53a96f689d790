import { readFileSync, readdirSync } from "node:fs";
import { defineConfig } from "vite";

/** Styles that PatternFly's modules import for parts that the page does not use. */
const UNUSED = /\/(table-(tree-view|scrollable)|breadcrumb|inline-edit|popover|radio|badge)\.css$/;

/** Leaves out what nobody sees: fonts, which Cockpit has already (src/page.css), font icons, and UNUSED. */
const slim = {
  name: "slim",
  enforce: "pre",
  transform(code, id) {
    if (UNUSED.test(id)) {
      return "";
    }
    const base = id.endsWith("/styles/base.css");
    return base
      ? code.replaceAll(
          /@font-face\s*{[^}]*}|(\.pf-v6-pficon[^{]*){[^}]*}|url\([^)]*\.svg"?\)/g,
          (found) => (found.startsWith("url") ? "none" : ""),
        )
      : undefined;
  },
};

/** Writes po.js (English: nothing) and po.LANGUAGE.js, of which Cockpit serves the user's. */
const translations = {
  name: "translations",
  generateBundle() {
    this.emitFile({ type: "asset", fileName: "po.js", source: "" });
    for (const file of readdirSync("po")) {
      const language = file.replace(".json", "");
      const words = JSON.parse(readFileSync(`po/${file}`, "utf8"));
      const catalogue = Object.fromEntries(
        Object.entries(words).map(([english, translated]) => [english, [null, translated]]),
      );
      catalogue[""] = { language };
      const source = `cockpit.locale(${JSON.stringify(catalogue)});\n`;
      this.emitFile({ type: "asset", fileName: `po.${language}.js`, source });
    }
  },
};

/** Writes the licences of what is bundled, as they ask for; the packages have them as `copyright`. */
const licences = {
  name: "licences",
  generateBundle(_options, bundle) {
    const folders = Object.values(bundle)
      .flatMap((each) => Object.keys(each.modules ?? {}))
      .map((path) => /^.*\/node_modules\/(@[^/]+\/)?[^/]+/.exec(path.replace("\0", ""))?.[0]);
    const texts = [...new Set(folders)]
      .filter(Boolean)
      .sort()
      .map((folder) => {
        const { name, version, license } = JSON.parse(
          readFileSync(`${folder}/package.json`, "utf8"),
        );
        const file = readdirSync(folder).find((each) => /^licen[cs]e/i.test(each));
        return `${name} ${version} (${license})\n\n${readFileSync(`${folder}/${file}`, "utf8")}`;
      });
    const source = texts.join(`\n${"-".repeat(80)}\n\n`);
    this.emitFile({ type: "asset", fileName: "licences.txt", source });
  },
};

export default defineConfig({
  base: "./",
  plugins: [slim, translations, licences],
  build: {
    target: "es2022",
    modulePreload: false,
    assetsInlineLimit: 0,
    reportCompressedSize: false,
    chunkSizeWarningLimit: 1000, // kB; the limit that counts is in the tests
    rolldownOptions: {
      output: { entryFileNames: "index.js", assetFileNames: "[name][extname]" },
    },
  },
});
