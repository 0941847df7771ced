/** `node test/statefulset/main.ts FIRST LAST` searches a range of seeds, and counts their faults and remedies. */
import { search } from "./Search.ts"

const [first = 1, last = first] = process.argv.slice(2).map(Number)
if (!Number.isInteger(first) || !Number.isInteger(last) || last < first) {
  throw new Error("expected the first and the last seed, as in `1 500`")
}
const counts: Record<string, number> = {}
for (let seed = first; seed <= last; seed++) {
  try {
    const events = search(seed)
    for (const event of events) counts[event] = (counts[event] ?? 0) + 1
    console.log(`seed ${seed} passed`, ...events.filter((event) => event.startsWith("remedy")))
  } catch (error) {
    console.log(`seed ${seed} failed: ${String(error)}`)
    process.exitCode = 1
  }
}
console.log(counts)
