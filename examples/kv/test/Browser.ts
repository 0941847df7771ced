/** Opens the dashboard in a real browser. */
import { assert } from "@effect/vitest"
import { Effect } from "effect"
import { existsSync } from "node:fs"
import { delimiter, join } from "node:path"
import { chromium, type Page } from "playwright-core"

/** The path of an installed browser, if any. */
export const browser = (process.env["PATH"] ?? "").split(delimiter)
  .flatMap((folder) => ["chromium", "google-chrome"].map((name) => join(folder, name)))
  .find((path) => existsSync(path))

/** Opens a page, and asserts afterwards that its script threw no errors. */
export const visit = <A>(http: string, visitor: (page: Page) => Promise<A>) =>
  Effect.gen(function*() {
    const running = yield* Effect.acquireRelease(
      Effect.promise(() =>
        chromium.launch({ executablePath: browser ?? "", args: ["--disable-background-networking", "--no-sandbox"] })
      ),
      (running) => Effect.promise(() => running.close())
    )
    return yield* Effect.promise(async () => {
      const page = await running.newPage()
      const errors: Array<string> = []
      page.on("pageerror", ({ message }) => errors.push(message))
      await page.goto(`http://${http}/`)
      const result = await visitor(page)
      assert.deepStrictEqual(errors, [])
      return result
    })
  })
