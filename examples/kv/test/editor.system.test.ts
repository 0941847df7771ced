import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import * as LineEndings from "../src/page/LineEndings.ts"
import { browser, visit } from "./Browser.ts"
import { request, requestJson } from "./Client.ts"
import * as Cluster from "./Cluster.ts"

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

describe.runIf(browser !== undefined)("the key editor", () => {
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
