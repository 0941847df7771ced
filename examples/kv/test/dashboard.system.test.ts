import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import type { Page } from "playwright-core"
import { browser, makeVisit } from "./Browser.ts"
import { requestJson, untilHealthy } from "./Client.ts"
import * as Cluster from "./Cluster.ts"
import * as Demo from "./Demo.ts"

const visit = makeVisit()

const press = async (page: Page, ...names: ReadonlyArray<string>) => {
  for (const name of names) await page.getByRole("button", { name, exact: true }).click()
}

const see = (page: Page, selector: string, hasText: string | RegExp) => page.locator(selector, { hasText }).waitFor()

const save = async (page: Page, key: string) => {
  await press(page, "New key")
  await page.getByLabel("Key", { exact: true }).fill(key)
  await press(page, "Save")
  await page.getByRole("dialog").waitFor({ state: "hidden" })
}

/** Waits until the key list has no warning. */
const untilCurrent = (page: Page) => page.locator("#keys .notice").waitFor({ state: "hidden" })

describe.runIf(browser !== undefined)("the dashboard of a standalone node", () => {
  it.live("has no demo buttons, edits keys, and does not render values as HTML", () =>
    Effect.gen(function*() {
      const { http } = yield* Cluster.startOne()
      const text = `<img src=x onerror="document.title='broken'">`

      const title = yield* visit(http, async (page) => {
        await page.getByRole("button", { name: "New key" }).press("Enter")
        await page.getByLabel("Key", { exact: true }).fill(text)
        await page.getByLabel("Value").fill(text)
        await page.getByRole("button", { name: "Save" }).press("Enter")
        await page.locator(".rows .value", { hasText: text }).waitFor()
        await page.locator(".node.leader").waitFor()
        assert.strictEqual(await page.getByRole("button", { name: "Kill" }).count(), 0)
        return page.title()
      })

      assert.strictEqual(title, "Key-value store")
      assert.include(JSON.stringify(yield* requestJson(http, "GET", `/kv/${encodeURIComponent(text)}`)), "onerror")
    }))

  it.live("distinguishes an empty store from a filter without a match", () =>
    Effect.gen(function*() {
      const { http } = yield* Cluster.startOne()
      yield* visit(http, async (page) => {
        await see(page, ".rows", "No keys yet.")
        await save(page, "a")
        await page.getByLabel("Filter by prefix").fill("b")
        await see(page, ".rows", "No key starts with this prefix.")
      })
    }))

  it.live("marks the keys as stale while the node is partitioned", () =>
    Effect.gen(function*() {
      const { network, nodes } = yield* Cluster.start(["n1", "n2", "n3"])
      const http = nodes[0]?.http ?? ""
      yield* untilHealthy(http)
      yield* requestJson(http, "PUT", "/kv/a", "1")
      yield* requestJson(http, "GET", "/kv/a")
      yield* network.isolate("n1")

      yield* visit(http, async (page) => {
        await see(page, "#keys .notice", "Stale: n1 could not confirm")
        await see(page, ".rows .key", "a")
      })
    }))
})

describe.runIf(browser !== undefined)("the dashboard of the demo", () => {
  it.live("shows a killed leader and its successor, also after a double click", () =>
    Effect.gen(function*() {
      const { page: http } = yield* Demo.start
      yield* visit(http, async (page) => {
        const leader = await page.locator(".node.leader h3").textContent() ?? ""
        await press(page, `Kill ${leader}`)
        const restart = page.getByRole("button", { name: `Restart ${leader}` })
        // The second click of a double click arrives after the button has changed.
        await restart.dispatchEvent("click", { detail: 2 })
        await press(page, "No writes")
        await page.getByRole("button", { name: "No writes", pressed: true }).waitFor()

        await see(page, ".node.gone h3", leader)
        await page.locator(".node.leader").waitFor()
        await see(page, "#events", `${leader} was killed.`)
        assert.notInclude(await page.locator("#events").textContent(), "restarted")
        await restart.waitFor()
      })
    }))

  it.live("lists a key that was saved during a partition, and explains a lost quorum", () =>
    Effect.gen(function*() {
      const { page: http } = yield* Demo.start
      yield* visit(http, async (page) => {
        await press(page, "Partition n1")
        await see(page, ".node.candidate h3", "n1")
        await page.locator(".node.leader").waitFor()
        await save(page, "saved")
        await see(page, ".rows .key", "saved")
        await see(page, "#summary", "n1 is not responding to the leader.")

        await press(page, "Partition n2")
        await see(page, "#summary", "No quorum")
        await see(page, "#reasons", "n1 is partitioned. n2 is partitioned.")
        await see(page, "#reasons", /n3 is in pre-vote.*n1 has not responded/)
        await see(page, "#keys .notice", "Stale")
        await see(page, ".rows .key", "saved")

        await press(page, "Reconnect n1")
        await see(page, "#summary", "is the leader")
        await page.locator("#reasons").waitFor({ state: "hidden" })
        await untilCurrent(page)
      })
    }))

  it.live("lists the keys again after all nodes were killed and restarted", () =>
    Effect.gen(function*() {
      const { page: http } = yield* Demo.start
      yield* visit(http, async (page) => {
        await save(page, "before")
        await see(page, ".rows .key", "before")
        await press(page, "Kill n1", "Kill n2", "Kill n3")
        await see(page, "#keys", /unavailable|could not be read/)

        await press(page, "Restart n1", "Restart n2", "Restart n3")
        await page.locator(".node.leader").waitFor()
        // A write from the editor would refresh the list.
        await page.evaluate(() => fetch("/kv/after", { method: "PUT", body: "" }).then(() => {}))
        await see(page, ".rows .key", "after")
        await see(page, ".rows .key", "before")
        await untilCurrent(page)
      })
    }))
})
