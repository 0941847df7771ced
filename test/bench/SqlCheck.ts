/** Verifies that a SQL subject has stored each acknowledged write exactly once. */
import type { RunningSubject } from "./Bursts.ts"
import { withoutLocation } from "./Cluster.ts"
import type { Load } from "./nodes/Load.ts"

/** For each workload, queries that must return its number of calls. */
const queries: Readonly<Record<string, ReadonlyArray<string>>> = {
  inserts: ["SELECT count(*) FROM items"],
  "update-then-query": ["SELECT sum(edits) FROM wide0"],
  transfers: ["SELECT sum(credits) FROM accounts", "SELECT sum(100 + credits - balance) FROM accounts"],
  orders: [
    "SELECT count(*) FROM orders",
    "SELECT sum(sold) / 2 FROM products",
    "SELECT count(*) FROM orders WHERE total = "
    + "(SELECT sum(price) FROM lines JOIN products ON products.id = product WHERE parent = orders.id)"
  ]
}

/** Runs `body`, and then queries each of `copies`. Throws if a result differs from the acknowledged calls. */
export const after = async <A>(
  body: (subject: RunningSubject) => Promise<A>,
  subject: RunningSubject,
  copies: ReadonlyArray<RunningSubject["request"]> = [subject.request]
): Promise<A> => {
  const acknowledged = new Map<string, number>()
  const request = async (line: string, work: string) => {
    const output = await subject.request(line, work)
    const { all }: Load = JSON.parse(output)
    const kind = work === "remote-orders" ? "orders" : withoutLocation(work)
    acknowledged.set(kind, (acknowledged.get(kind) ?? 0) + all)
    return output
  }
  const result = await body({ ...subject, request })
  for (const [work, calls] of acknowledged) {
    for (const query of queries[work] ?? []) {
      for (const copy of copies) {
        const { operations }: Pick<Load, "operations"> = JSON.parse(await copy(`count ${query}`, work))
        if (operations !== calls) throw new Error(`${calls} ${work} were acknowledged, but ${query} is ${operations}`)
      }
    }
  }
  return result
}
