import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import type { Page, Route } from "playwright-core"
import * as LineEndings from "../src/page/LineEndings.ts"
import { browser, makeVisit } from "./Browser.ts"
import { request, requestJson } from "./Client.ts"
import * as Cluster from "./Cluster.ts"

const visit = makeVisit()

describe("a value's line endings", () => {
  it("are preserved, except on added lines", () => {
    const cases = [
      ["a\r\nb\nc", "a\nb\nc", "a\r\nb\nc"],
      ["a\rb\n\r\nc", "a\nb\n\nc", "a\rb\n\r\nc"],
      ["a\r\nb\nc", "a\nB\nc", "a\r\nB\nc"],
      ["a\r\nb\nc", "a\nnew\nnew\nb\nc", "a\r\nnew\r\nnew\r\nb\nc"],
      ["a\nb\r\nc", "a\nb\nc\nnew", "a\nb\r\nc\r\nnew"],
      ["a\r\nb\nc\r\nd", "c\nd", "c\r\nd"],
      ["a\r\nb", "", ""],
      ["one", "one\ntwo", "one\ntwo"]
    ] as const
    for (const [original, edited, expected] of cases) {
      assert.strictEqual(LineEndings.restore(original, edited), expected, JSON.stringify([original, edited]))
    }
  })
})

/** Holds a request for a key, as a store without a quorum does. */
const hold = async (page: Page, key: string) => {
  const { promise, resolve } = Promise.withResolvers<Route>()
  await page.route(({ pathname }) => pathname === `/kv/${key}`, resolve)
  return { route: promise }
}

const create = async (page: Page, key: string) => {
  await page.getByRole("button", { name: "New key" }).click()
  await page.getByLabel("Key", { exact: true }).fill(key)
}

describe.runIf(browser !== undefined)("the key editor", () => {
  it.live("keeps a second dialog open when the save of a closed dialog ends", () =>
    Effect.gen(function*() {
      const { http } = yield* Cluster.startOne()
      yield* visit(http, async (page) => {
        const dialog = page.getByRole("dialog")
        const abandon = async (key: string) => {
          const held = await hold(page, key)
          await create(page, key)
          await page.getByRole("button", { name: "Save" }).click()
          const text = await dialog.textContent()
          await page.getByRole("button", { name: "Cancel" }).click()
          return { text, route: await held.route }
        }
        const saved = await abandon("saved")
        const refused = await abandon("refused")
        await create(page, "second")

        await saved.route.continue()
        await page.locator(".rows .key", { hasText: "saved" }).waitFor()
        assert.isTrue(await dialog.isVisible())
        assert.include(saved.text, "Saving …")

        await refused.route.fulfill({ status: 421, json: { _tag: "NotLeader", leader: null } })
        await page.locator("#keys > .problem", { hasText: "refused: Nothing was changed" }).waitFor()
        assert.notInclude(await dialog.textContent(), "Nothing was changed")
        assert.strictEqual(await page.getByLabel("Key", { exact: true }).inputValue(), "second")
      })
    }))

  it.live("reports a failed read as a read, and shows no value", () =>
    Effect.gen(function*() {
      const { http } = yield* Cluster.startOne()
      yield* requestJson(http, "PUT", "/kv/a", "1")
      yield* visit(http, async (page) => {
        const held = await hold(page, "a")
        await page.locator(".rows button").click()
        const route = await held.route
        const whileReading = await page.locator("dialog").textContent()
        await route.fulfill({ status: 504, json: { _tag: "Unknown" } })

        const problem = await page.locator("dialog .problem:not(:empty)").textContent()
        assert.match(problem ?? "", /^The value could not be read/)
        assert.include(whileReading, "Reading …")
        assert.isFalse(await page.getByLabel("Value").isVisible())
        assert.isTrue(await page.getByRole("button", { name: "Save" }).isDisabled())
      })
    }))

  it.live("edits and deletes keys with line breaks, and preserves line breaks in values", () =>
    Effect.gen(function*() {
      const { http } = yield* Cluster.startOne()
      const value = "1\r\n2\n3\r4"
      const [deleted, changed] = ["line 1\nline 2", "line 1\r\nline 2\t"]
      for (const key of [deleted, changed]) yield* requestJson(http, "PUT", `/kv/${encodeURIComponent(key)}`, value)

      yield* visit(http, async (page) => {
        const closed = () => page.locator("dialog:not([open])").waitFor({ state: "attached" })
        await page.locator(".rows button").nth(1).click()
        await page.getByLabel("Value").fill("1\n2\n3\n5")
        await page.getByRole("button", { name: "Save" }).click()
        await closed()
        await page.locator(".rows button").nth(0).click()
        await page.getByRole("button", { name: "Delete" }).click()
        await closed()
      })

      const { entries }: { readonly entries: unknown } = JSON.parse((yield* request(http, "GET", "/kv")).text)
      assert.deepStrictEqual(entries, { [changed]: "1\r\n2\n3\r5" })
    }))
})

describe.runIf(browser !== undefined)("a long poll from a browser", () => {
  it.live("is not delayed by the browser's cached response", () =>
    Effect.gen(function*() {
      const { http } = yield* Cluster.startOne()
      yield* requestJson(http, "PUT", "/kv/a", "1")

      const responses = yield* visit(http, (page) =>
        page.evaluate(async () => {
          const read = async () => (await fetch("/kv/a?wait=50000")).text()
          return [await read(), await read()]
        }))

      for (const response of responses) assert.include(response, `"value":"1"`)
    }))
})
