/** Tests that a route for pages gives away nothing but what it allows, whatever the request looks like. */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Layer, Schema } from "effect"
import * as MemoryNetwork from "effect-raft/MemoryNetwork"
import * as MemoryStorage from "effect-raft/MemoryStorage"
import * as Raft from "effect-raft/Raft"
import * as Replicated from "effect-raft/Replicated"

const texts = Schema.Array(Schema.String)

class Events extends Replicated.Service<Events>()("app/Events", {
  state: texts,
  commands: { Open: Replicated.command({ payload: { title: Schema.String } }) },
  queries: {
    All: Replicated.query({ success: texts }),
    Of: Replicated.query({ payload: { user: Schema.String }, success: texts })
  }
}) {
  static readonly layer = Events.toLayer([], {
    Open: (all, { title }) => [[...all, title], undefined],
    All: (all) => all,
    Of: (all, { user }) => user === "ann" ? all : []
  })
}

/** Runs behind the first service, and has a query with the name of the stream. */
class Notes extends Replicated.Service<Notes>()("app/Notes", {
  state: texts,
  commands: { Write: Replicated.command({ payload: { text: Schema.String } }) },
  queries: { changes: Replicated.query({ success: texts }) }
}) {
  static readonly layer = Notes.toLayer([], {
    Write: (all, { text }) => [[...all, text], undefined],
    changes: (all) => all
  })
}

const node = Replicated.node([Events.layer, Notes.layer], {
  id: "n1",
  bootstrap: { members: [{ id: "n1", address: "" }] }
}).pipe(Layer.provide([MemoryStorage.layer, MemoryNetwork.layerTransport]), Layer.provide(MemoryNetwork.layer()))

const secret = "secret"
const begin = Effect.gen(function*() {
  yield* (yield* Events).Open({ title: secret })
  yield* (yield* Notes).Write({ text: secret })
})

const send = (allows: Replicated.Allowed | undefined) => (request: object) =>
  Replicated.answer(JSON.stringify(request), { allows })

const queryOf = (service: string, tag: string, payload: unknown = {}) => ({
  see: [service, tag, payload],
  seen: 0,
  wait: 100,
  speaks: 2
})
const all = queryOf("app/Events", "All")
const notes = queryOf("app/Notes", "changes")
const commandOf = (...call: ReadonlyArray<unknown>) => ({
  do: [call],
  key: "0102030405060708",
  first: 1,
  wait: 100,
  speaks: 2
})
const open = commandOf("app/Events", "Open", { title: "spam" })
const write = commandOf("app/Notes", "Write", { text: "spam" })
const changes = (tell: string) => ({ tell, wait: 100 })

/** Every way to a query, a command and the changes of both services. */
const requests = {
  "a query": all,
  "a query behind another": { ...queryOf("app/Events", "Of", { user: "bob" }), more: [all.see, notes.see] },
  "a stale query": { ...all, consistency: "stale" },
  "a watched query": { ...all, unlike: "" },
  "all changes": changes("app/Events"),
  "the changes of the second service": changes("app/Notes"),
  "several at once": {
    any: [{ ...notes, unlike: "" }, { ...all, unlike: "" }, changes("app/Notes")],
    poll: "p",
    wait: 100
  }
}

describe("a route for pages", () => {
  for (const [name, request] of Object.entries(requests)) {
    it.live(`tells nothing by ${name} unless it may`, () =>
      Effect.gen(function*() {
        yield* begin
        assert.include(yield* send(undefined)(request), secret)
        assert.include(yield* send(["app/Events", "app/Notes"])(request), secret)
        assert.include(yield* send(() => true)(request), secret)
        const others = ["app/Events.Of", "app/Events.Open", "app/Notes.Write", "app", "All", "app/Events.", "*"]
        for (const allows of [[], others, () => false, async () => true]) {
          assert.notInclude(yield* send(allows as Replicated.Allowed)(request), secret)
        }
      }).pipe(Effect.provide(node)))
  }

  it.live("names what it refuses, and a name in its list that means nothing", () =>
    Effect.gen(function*() {
      const refused = yield* send(["app/Events.Al"])(all)
      assert.include(
        refused,
        "pages may not use app/Events.All. The route allows app/Events.Al, which this node does not"
      )
      assert.include(yield* send(["app/Events.Of"])(open), "pages may not use app/Events.Open\"")
    }).pipe(Effect.provide(node)))

  it.live("runs no command unless it may, and opens no session for one", () =>
    Effect.gen(function*() {
      const raft = yield* Raft.Raft
      yield* begin
      const before = yield* raft.status
      for (const request of [open, write, { ...open, do: [] }, { ...open, do: [...write.do, ...open.do] }]) {
        yield* send(["app/Events.All", "app/Notes.changes"])(request)
      }
      yield* Effect.sleep(50)
      assert.strictEqual((yield* raft.status).commit, before.commit)
      const some = { ...open, do: [...write.do, ...open.do] }
      assert.include(yield* send(["app/Events.Open"])(some), "{\"ok\":null}")
      assert.deepStrictEqual(
        [yield* (yield* Events).All(), yield* (yield* Notes).changes()],
        [[secret, "spam"], [secret]]
      )
    }).pipe(Effect.provide(node)))

  it.live("takes the name of a query for the query, and not for the stream of changes", () =>
    Effect.gen(function*() {
      yield* begin
      const ask = send(["app/Notes.changes", "app/Events.changes"])
      assert.include(yield* ask(notes), secret)
      assert.notInclude(yield* ask(changes("app/Notes")), secret)
      assert.include(yield* ask(changes("app/Events")), secret)
    }).pipe(Effect.provide(node)))

  it.live("asks a function for each call, with the payload as the handler gets it", () =>
    Effect.gen(function*() {
      yield* begin
      const asked: Array<Replicated.Use> = []
      const ask = send((use) => {
        asked.push(use)
        return JSON.stringify(use.payload).includes("ann")
      })
      const of = (user: string) => queryOf("app/Events", "Of", { user, more: 1 })
      assert.include(yield* ask(of("ann")), secret)
      assert.include(yield* ask(of("bob")), "pages may not use app/Events.Of")
      assert.deepStrictEqual(asked[0], {
        kind: "query",
        service: "app/Events",
        name: "app/Events.Of",
        payload: { user: "ann" }
      })
      assert.include(yield* ask(write), "pages may not use app/Notes.Write")
    }).pipe(Effect.provide(node)))
})
