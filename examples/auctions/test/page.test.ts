import { assert, it } from "@effect/vitest"
import { readFileSync } from "node:fs"
import { runInNewContext } from "node:vm"

it("the page reopens a feed that the browser has given up, and shows each event once", () => {
  const page = readFileSync(new URL("../src/http/feed.html", import.meta.url), "utf8")
  const shown: Array<string> = []
  const sources: Array<Source> = []
  class Source {
    static readonly CLOSED = 2
    readyState = 0
    onerror = () => {}
    onmessage: (event: { data: string }) => void = () => {}
    constructor() {
      sources.push(this)
    }
  }
  const prepend = ({ textContent }: { textContent: string }) => shown.push(textContent.split(" · ").at(-1) ?? "")
  runInNewContext(/<script type="module">(.*)<\/script>/s.exec(page)?.[1] ?? "", {
    EventSource: Source,
    setTimeout: (run: () => void) => run(),
    document: { querySelector: () => ({ prepend, children: [] }), createElement: () => ({}) }
  })
  const send = (id: number, createdAt = 0) =>
    sources.at(-1)?.onmessage({ data: JSON.stringify({ id, createdAt, activity: { _tag: `Event${id}` } }) })

  const [first = assert.fail("the page opens no feed")] = sources
  send(1)
  first.onerror()
  assert.lengthOf(sources, 1)
  first.readyState = Source.CLOSED
  first.onerror()
  assert.lengthOf(sources, 2)
  send(1)
  send(2)
  assert.deepStrictEqual(shown, ["Event1", "Event2"])
  send(2, 1000)
  send(4, 1000)
  assert.match(shown.slice(2).join(), /^A restore .*,Event2,Some events are no longer available\.,Event4$/)
})
