/**
 * Builds the page as a single HTML file that opens from disk, because browsers do not load modules from `file:` URLs.
 */
import { defineConfig, type Plugin } from "vite"

/** Inlines the script and the style sheet into the page. */
const inline: Plugin = {
  name: "inline",
  enforce: "post",
  generateBundle: (_, bundle) => {
    const page = Object.values(bundle).find((each) => each.fileName.endsWith(".html"))
    if (page?.type !== "asset") return
    let text = String(page.source).replace(/<script[^>]*><\/script>/g, "").replace(/<link rel="stylesheet"[^>]*>/g, "")
    for (const each of Object.values(bundle)) {
      if (each === page) continue
      const code = each.type === "chunk" ? each.code : String(each.source)
      const safe = code.replaceAll("</script", "<\\/script")
      text = each.type === "chunk"
        ? text.replace("</body>", () => `<script type="module">${safe}</script></body>`)
        : text.replace("</head>", () => `<style>${code}</style></head>`)
      delete bundle[each.fileName]
    }
    page.source = text
  }
}

export default defineConfig({
  base: "./",
  plugins: [inline],
  build: { target: "es2023", assetsInlineLimit: 0, modulePreload: false, chunkSizeWarningLimit: 4096 }
})
