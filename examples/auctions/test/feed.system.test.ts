/** Opens the feed over HTTP and in a browser. */
import { RaftNode } from "@effect-raft/node"
import { assert, it } from "@effect/vitest"
import { ConfigProvider, Effect, Layer, ManagedRuntime } from "effect"
import { HttpRouter } from "effect/http"
import { freePorts } from "../../../test/fixtures/freePorts.ts"
import { browser, visit } from "../../kv/test/Browser.ts"
import * as AuctionsNode from "../src/AuctionsNode.ts"
import * as Routes from "../src/http/Routes.ts"
import * as Server from "../src/http/Server.ts"
import { Auctions } from "../src/service/Auctions.ts"

const setUp = Effect.gen(function*() {
  const [port] = yield* freePorts(1)
  const node = yield* Layer.build(Layer.provide(AuctionsNode.layer, RaftNode.layerTest))
  const server = Server.signalsStop.pipe(
    Layer.provide(HttpRouter.serve(Routes.layer, { disableLogger: true, disableListenLog: true })),
    Layer.provide([Server.layer, Layer.succeedContext(node)]),
    Layer.provide(ConfigProvider.layer(ConfigProvider.fromUnknown({ PORT: port })))
  )
  return { node, port, server }
})

it.live("an idle feed responds at once", () =>
  Effect.gen(function*() {
    const { port, server } = yield* setUp
    yield* Layer.build(server)
    const { body } = yield* Effect.promise(() => fetch(`http://127.0.0.1:${port}/events`))
    const { value } = yield* Effect.promise(() => body!.getReader().read())
    // A feed that waits would start with the keep-alive comment.
    assert.strictEqual(new TextDecoder().decode(value), ": open\n\n")
  }))

it.live.skipIf(browser === undefined)(
  "shows a name as text, and resumes after the server has restarted",
  () =>
    Effect.gen(function*() {
      const { node, port, server } = yield* setUp
      const makeServer = Effect.acquireRelease(
        Effect.sync(() => ManagedRuntime.make(server)),
        (each) => each.disposeEffect
      )
      const [first, second] = [yield* makeServer, yield* makeServer]
      const open = (name: string) =>
        Auctions.use((auctions) =>
          auctions.OpenAccount({ request: { key: name, fingerprint: name }, account: { name } })
        )
          .pipe(Effect.runPromiseWith(node))

      yield* first.contextEffect
      const lines = yield* visit(`127.0.0.1:${port}`, async (page) => {
        page.setDefaultTimeout(120_000)
        await open("<b>Ann</b> &amp;")
        await page.getByText("Ann").waitFor()
        await first.dispose()
        await open("Bob")
        await second.context()
        await page.getByText("Bob").waitFor()
        return page.locator("li").allTextContents()
      })
      const sentences = lines.map((line) => line.split(" · ")[1])
      assert.deepStrictEqual(sentences, ["Bob opened an account.", "<b>Ann</b> &amp; opened an account."])
    })
)
