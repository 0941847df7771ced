/** Tests the seal of typed handlers in a real browser. `runtimes.release.test.ts` has Bun, Deno and the newest Node. */
import { assert, it } from "@effect/vitest"
import { join } from "node:path"
import { chromium } from "playwright-core"
import { browser } from "../../examples/kv/test/Browser.ts"
import { bundle } from "../fixtures/bundle.ts"
import { expected } from "./sealProgram.ts"

it.skipIf(browser === undefined)("handlers are sealed in a browser", async () => {
  const entry = join(import.meta.dirname, "sealProgram.ts")
  const [chunk] = await bundle({ build: { minify: true, lib: { entry, formats: ["iife"], name: "seal" } } })
  const running = await chromium.launch({
    executablePath: browser ?? "",
    args: ["--disable-background-networking", "--no-sandbox"]
  })
  try {
    const page = await running.newPage()
    await page.addScriptTag({ content: `"use strict";${chunk?.code}` })
    assert.strictEqual(await page.evaluate("seal.run()"), expected)
  } finally {
    await running.close()
  }
})
