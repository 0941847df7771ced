import { afterAll, assert, beforeAll, describe, it } from "@effect/vitest"
import { existsSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { delimiter, join } from "node:path"
import { fileURLToPath, pathToFileURL } from "node:url"
import { type Browser, chromium, type Page } from "playwright-core"
import { build } from "vite"
import { journal } from "./journal.ts"

const browser = (process.env["PATH"] ?? "").split(delimiter)
  .flatMap((folder) => ["chromium", "google-chrome"].map((name) => join(folder, name)))
  .find((path) => existsSync(path))

const outDir = join(tmpdir(), `playground-${process.pid}`)

const root = fileURLToPath(new URL("..", import.meta.url))

const stepUntilElected = async (page: Page) => {
  for (let turn = 0; turn < 60 && await page.locator(".node.leader").count() === 0; turn++) await page.click("#step")
}

const journalFile = { name: "n1.journal", mimeType: "text/plain", buffer: Buffer.from(journal()) }

describe.runIf(browser !== undefined)("the page in a browser", () => {
  let running: Browser

  beforeAll(async () => {
    await build({ root, logLevel: "silent", build: { outDir } })
    running = await chromium.launch({ executablePath: browser ?? "", args: ["--disable-background-networking"] })
    return () => running.close()
  })
  afterAll(() => rmSync(outDir, { recursive: true, force: true }))

  /** Opens the built page from disk, and closes it afterwards. */
  const visit = async (visitor: (page: Page) => Promise<void>) => {
    const page = await running.newPage({ viewport: { width: 1280, height: 800 } })
    try {
      const errors: Array<string> = []
      page.on("pageerror", ({ message }) => errors.push(message))
      await page.goto(pathToFileURL(join(outDir, "index.html")).href)
      await visitor(page)
      assert.deepStrictEqual(errors, [])
    } finally {
      await page.close()
    }
  }

  it("says that a crashed leader is down and what its disk keeps, also after another node is elected", () =>
    visit(async (page) => {
      await page.selectOption("#lesson", "3")
      await stepUntilElected(page)
      await page.locator(".node.leader").press("Enter")
      await page.getByRole("button", { name: "Crash" }).click()
      await stepUntilElected(page)

      const panel = await page.locator("#details").innerText()
      assert.notInclude(panel, "is the leader")
      assert.match(panel, /is down[^]*Its disk keeps term 1, its vote for n\d and entry 1\./)
      assert.strictEqual(await page.locator(".node.down").count(), 1)
    }))

  it("takes one step for each click, however quick", () =>
    visit(async (page) => {
      await page.selectOption("#lesson", "3")
      await page.locator("#speed").fill("0")
      await page.click("#step", { clickCount: 6 })

      assert.lengthOf((await page.locator("#transcript").innerText()).match(/^> /gm) ?? [], 7)
    }))

  it("keeps the focus on a node's button after Enter", () =>
    visit(async (page) => {
      await page.getByRole("button", { name: "Crash" }).press("Enter")
      assert.deepStrictEqual(await page.locator(":focus").allTextContents(), ["Restart"])
      await page.keyboard.press("Enter")
      assert.deepStrictEqual(await page.locator(":focus").allTextContents(), ["Crash"])
    }))

  it("shows the transcript's newest line in full without scrolling", () =>
    visit(async (page) => {
      await page.selectOption("#lesson", "elections/first election")
      await page.click("#step", { clickCount: 6 })

      const overflow = await page.locator("#transcript").evaluate((pre) => ({
        right: pre.scrollWidth > pre.clientWidth,
        bottom: pre.scrollHeight - pre.scrollTop - pre.clientHeight > 1,
        window: pre.getBoundingClientRect().bottom > innerHeight
      }))
      assert.deepStrictEqual(overflow, { right: false, bottom: false, window: false })
    }))

  it("fits a phone, with a readable menu and a legend", () =>
    visit(async (page) => {
      await page.setViewportSize({ width: 390, height: 800 })

      assert.isAbove((await page.locator("#lesson").boundingBox())?.width ?? 0, 240)
      assert.strictEqual(await page.evaluate(() => document.documentElement.scrollWidth), 390)
      assert.include(await page.getByRole("region", { name: "Legend" }).innerText(), "last=2@1")
    }))

  it("opens the first lesson, and stops at its end", () =>
    visit(async (page) => {
      assert.strictEqual(await page.inputValue("#lesson"), "elections/first election")
      await page.click("#step", { clickCount: 12 })

      assert.include(await page.locator("#progress").innerText(), "End of the scenario")
      assert.isTrue(await page.isDisabled("#step"))
    }))

  it("follows a drag of the journal's slider", () =>
    visit(async (page) => {
      await page.setInputFiles("#journal", journalFile)
      const slider = page.getByLabel("Journal step")
      await slider.hover({ position: { x: 5, y: 8 } })
      const box = await slider.boundingBox() ?? assert.fail("the slider is hidden")
      await page.mouse.down()
      await page.mouse.move(box.x + box.width, box.y + 8, { steps: 10 })

      assert.strictEqual(await slider.inputValue(), "4")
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
      await page.setInputFiles("#journal", journalFile)
      await page.locator("#progress", { hasText: "Journal of n1: step 1 of 5" }).waitFor()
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
      await page.locator("#caption", { hasText: "notes.txt cannot be replayed: line 1" }).waitFor()
    }))

  it("plays a lesson", () =>
    visit(async (page) => {
      await page.selectOption("#lesson", "elections/later term wins")

      assert.include(await page.locator("#narration").textContent() ?? "", "The log with the higher last term wins")
    }))
})
