/** The names that link to the API reference where the guide has them in inline code. */
import { type Entry, namesIn, supporting } from "./apiEntries.ts"
import { isOwn } from "./apiMembers.ts"
import { front, shortNameOf, shown } from "./apiModules.ts"
import { linkTo, memberAnchor } from "./apiPages.ts"

type Link = readonly [name: string, link: string]

const lastPart = ({ title }: Entry): string => title.slice(title.lastIndexOf(".") + 1)

/** An export's own name, such as `layerTcp` or `Busy`, unless another export, a property or a type of Effect has it. */
const bareLinks = (exports: ReadonlyArray<Entry>, all: ReadonlyArray<Entry>): ReadonlyArray<Link> => {
  const common = Object.values(front).flat()
  const foreign = all.flatMap(namesIn).map(({ symbol }) => symbol).filter(({ declarations }) =>
    !declarations?.some(isOwn)
  )
  const taken = new Set([...all.flatMap(({ members }) => members), ...foreign].map(({ name }) => name))
  return [...Map.groupBy(exports, lastPart)].flatMap(([name, namesakes]) => {
    const entry = namesakes.find(({ module }) => common.includes(module))
    if (entry === undefined || taken.has(name) || namesakes.some(({ symbol }) => symbol !== entry.symbol)) return []
    // A single word, such as `service` or `Change`, may mean something else, unless it is an error.
    return /[a-z][A-Z]/.test(name) || entry.category === "errors" ? [[name, linkTo(entry)] as const] : []
  })
}

/** Programs name a service's value after its class, as in `raft.propose`. */
const serviceLinks = (entry: Entry): ReadonlyArray<Link> =>
  entry.members.map((member) => {
    const owner = member.isStatic ? lastPart(entry) : lastPart(entry).replace(/^./, (first) => first.toLowerCase())
    return [`${owner}.${member.name}`, linkTo({ ...entry, anchor: memberAnchor(entry, member) })]
  })

/** Maps each name to the path of its entry. Of two equal names, the later one wins. */
export const apiNames = (entries: ReadonlyArray<Entry>): Readonly<Record<string, string>> => {
  const exports = entries.filter(({ category }) => category !== supporting)
  return Object.fromEntries([
    ...bareLinks(exports, entries),
    ...exports.filter(({ isService }) => isService).flatMap(serviceLinks),
    ...exports.filter(({ title }) => title.includes(".")).toReversed().map((
      entry
    ): Link => [entry.title, linkTo(entry)]),
    ...shown.map((module): Link => [shortNameOf(module), `/api/${module}.md`])
  ])
}
