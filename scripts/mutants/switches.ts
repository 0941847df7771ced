/** Compiles all removals of a file into one source, with runtime switches that select the active one. */
import type { Module } from "../checks/syntax.ts"
import type { Removal } from "./removals.ts"

/** A removal with the number of its switch. */
export interface Numbered extends Removal {
  readonly number: number
}

/** The global state of the switches. If it is absent, as in a child process, no removal is active. */
export interface Switches {
  /** The number of the active removal. */
  removed: number | undefined
  /** The numbers of the switches that execution has reached. */
  readonly reached: Set<number>
}

const isRemoved = `
function isRemoved(number) {
  const switches = globalThis.removalSwitches
  if (switches === undefined) return false
  switches.reached.add(number)
  return switches.removed === number
}
`

/** Returns the source with a switch for each removal. `removals` must list outer ones before those nested in them. */
export const withSwitches = ({ text }: Module, removals: ReadonlyArray<Numbered>): string => {
  const left = [...removals]
  /** Renders the source from `start` to `end`. The mutated branch of a switch has no nested switches. */
  const render = (start: number, end: number): string => {
    let rendered = ""
    let at = start
    for (let next = left[0]; next !== undefined && next.around.end <= end; next = left[0]) {
      left.shift()
      const { around, isStatement, number, without } = next
      rendered += text.slice(at, around.start)
      const inside = render(around.start, around.end)
      rendered += isStatement
        ? `if (!isRemoved(${number})) { ${inside} } else { ${without} }`
        : `(isRemoved(${number}) ? (${without}) : (${inside}))`
      at = around.end
    }
    return rendered + text.slice(at, end)
  }
  return render(0, text.length) + isRemoved
}
