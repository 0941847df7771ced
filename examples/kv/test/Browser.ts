/** Opens the dashboard in a real browser. */
import { afterAll, assert } from "@effect/vitest"
import { Effect } from "effect"
import { existsSync } from "node:fs"
import { delimiter, join } from "node:path"
import { type Browser, chromium, type Page } from "playwright-core"

/** The path of an installed browser, if any. */
export const browser = (process.env["PATH"] ?? "").split(delimiter)
  .flatMap((folder) => ["chromium", "google-chrome"].map((name) => join(folder, name)))
  .find((path) => existsSync(path))

const launch = () =>
  chromium.launch({ executablePath: browser ?? "", args: ["--disable-background-networking", "--no-sandbox"] })

const visitIn = async <A>(running: Browser, http: string, visitor: (page: Page) => Promise<A>) => {
  const page = await running.newPage()
  try {
    const errors: Array<string> = []
    page.on("pageerror", ({ message }) => errors.push(message))
    await page.goto(`http://${http}/`)
    const result = await visitor(page)
    assert.deepStrictEqual(errors, [])
    return result
  } finally {
    await page.close()
  }
}

/** Opens a page, and asserts afterwards that its script threw no errors. */
export const visit = <A>(http: string, visitor: (page: Page) => Promise<A>) =>
  Effect.flatMap(
    Effect.acquireRelease(Effect.promise(launch), (running) => Effect.promise(() => running.close())),
    (running) => Effect.promise(() => visitIn(running, http, visitor))
  )

/** Returns a `visit` for which the tests of the calling file share one browser. Each page has its own context. */
export const makeVisit = (): typeof visit => {
  let launched: Promise<Browser> | undefined
  afterAll(async () => (await launched)?.close())
  return (http, visitor) => Effect.promise(async () => visitIn(await (launched ??= launch()), http, visitor))
}
