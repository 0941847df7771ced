import { afterAll, assert, beforeAll, describe, it } from "@effect/vitest"
import { existsSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { delimiter, join } from "node:path"
import { fileURLToPath, pathToFileURL } from "node:url"
import { chromium, type Page } from "playwright-core"
import { build } from "vite"
import { journal } from "./journal.ts"

const browser = (process.env["PATH"] ?? "").split(delimiter)
  .flatMap((folder) => ["chromium", "google-chrome"].map((name) => join(folder, name)))
  .find((path) => existsSync(path))

const outDir = join(tmpdir(), `playground-${process.pid}`)

const root = fileURLToPath(new URL("..", import.meta.url))

/** Opens the built page from disk, and closes the browser afterwards. */
const visit = async (visitor: (page: Page) => Promise<void>) => {
  const running = await chromium.launch({ executablePath: browser ?? "", args: ["--disable-background-networking"] })
  try {
    const page = await running.newPage()
    const errors: Array<string> = []
    page.on("pageerror", ({ message }) => errors.push(message))
    await page.goto(pathToFileURL(join(outDir, "index.html")).href)
    await visitor(page)
    assert.deepStrictEqual(errors, [])
  } finally {
    await running.close()
  }
}

describe.runIf(browser !== undefined)("the page in a browser", () => {
  beforeAll(() => build({ root, logLevel: "silent", build: { outDir } }))
  afterAll(() => rmSync(outDir, { recursive: true, force: true }))

  it("runs the engine: stepping elects a leader, and a crashed leader is shown as down", () =>
    visit(async (page) => {
      await page.locator("#speed").fill("4")
      for (let turn = 0; turn < 40 && await page.locator(".node.leader").count() === 0; turn++) {
        await page.click("#step")
        await page.waitForTimeout(120)
      }
      await page.locator(".node.leader").press("Enter")
      await page.getByRole("button", { name: "Crash" }).click()

      assert.strictEqual(await page.locator(".node.down").count(), 1)
      assert.include(await page.locator("#transcript").textContent() ?? "", "crashes")
    }))

  it("cuts and heals a link on click", () =>
    visit(async (page) => {
      const link = page.locator("[data-link=\"n1 n2\"]")
      await link.dispatchEvent("click")
      assert.strictEqual(await page.locator(".link.cut").count(), 1)
      await link.dispatchEvent("click")
      assert.strictEqual(await page.locator(".link.cut").count(), 0)
    }))

  it("replays a real node's journal step by step, and then returns to a scenario", () =>
    visit(async (page) => {
      const file = { name: "n1.journal", mimeType: "text/plain", buffer: Buffer.from(journal()) }
      await page.setInputFiles("#journal", file)
      await page.locator("#narration", { hasText: "Journal of n1: step 1 of 5" }).waitFor()
      await page.getByLabel("Journal step").fill("4")
      await page.locator(".node.leader", { hasText: "n1" }).waitFor()
      assert.strictEqual(await page.locator(".node.unknown").count(), 2)

      await page.selectOption("#lesson", "4")
      assert.strictEqual(await page.locator(".node.follower").count(), 4)
    }))

  it("rejects a file that is not a journal", () =>
    visit(async (page) => {
      await page.setInputFiles("#journal", {
        name: "notes.txt",
        mimeType: "text/plain",
        buffer: Buffer.from("<b>notes")
      })
      await page.locator("#narration", { hasText: "notes.txt cannot be replayed: line 1" }).waitFor()
    }))

  it("plays a lesson", () =>
    visit(async (page) => {
      await page.selectOption("#lesson", "elections/later term wins")

      assert.include(await page.locator("#narration").textContent() ?? "", "The log with the higher last term wins")
    }))
})
