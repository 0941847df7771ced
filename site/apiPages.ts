/** Renders a module's page of the API reference as Markdown. */
import { format } from "prettier"
import type { Name } from "./apiCode.ts"
import { type Entry, namesIn, supporting } from "./apiEntries.ts"
import type { Member } from "./apiMembers.ts"
import { shortNameOf } from "./apiModules.ts"
import { byCategory } from "./apiOrder.ts"

export const linkTo = ({ anchor, module }: Entry): string => `/api/${module}.md#${anchor}`

const paragraphs = (parts: ReadonlyArray<string>): string => parts.filter((part) => part !== "").join("\n\n")

/** Wraps code at the width of the site's column. */
const wrap = async (code: string): Promise<string> =>
  (await format(code, {
    parser: "typescript",
    printWidth: 76,
    semi: false,
    trailingComma: "none",
    objectWrap: "collapse"
  })).trim()

const block = (code: string): string => `\`\`\`ts\n${code}\n\`\`\``

const labelOf = ({ isOptional, isStatic, name }: Member): string =>
  `${isStatic ? "static " : ""}${name}${isOptional ? "?" : ""}`

const oneLine = (text: string): string => text.replaceAll(/\s*\n\s*/g, " ").replaceAll("|", "\\|")

/** The type shares a cell with the description, because three columns would leave a few words for each line. */
const row = (member: Member): string => {
  const types = member.types.map(({ text }) => member.isOptional ? text.replace(/ \| undefined$/, "") : text)
  const lines = [...types.map((type) => `\`\` ${type} \`\``), member.description].filter((line) => line !== "")
  return `| \`${labelOf(member)}\` | ${oneLine(lines.join(" <br>"))} |`
}

const table = (heading: string, members: ReadonlyArray<Member>): string =>
  members.length === 0 ? "" : [`| ${heading} | description |`, "| --- | --- |", ...members.map(row)].join("\n")

/** A table cell cannot hold a long type, a code block, a list or a table. */
const fitsRow = ({ description, types }: Member): boolean =>
  types.every(({ text }) => text.length <= 80) && !/^(```|- |\d\. |\|)/m.test(description)

const section = async (member: Member, anchor: string): Promise<string> => {
  const types = await Promise.all(member.types.map(({ text }) => wrap(`type T = ${text}`)))
  const code = types.map((type) => type.replace("type T =", () => `${labelOf(member)}:`)).join("\n")
  return paragraphs([`#### ${member.name} {#${anchor}}`, block(code), member.description])
}

export const memberAnchor = (entry: Entry, { isStatic, name }: Member): string =>
  `${entry.anchor}--${isStatic ? "static-" : ""}${name.replaceAll(/\W/g, "-")}`

/** Each member of a service has a section, so that a search finds it. */
const renderMembers = async (entry: Entry, heading: string, members: ReadonlyArray<Member>): Promise<string> => {
  const isRow = (member: Member) => !entry.isService && fitsRow(member)
  const sections = Map.groupBy(members.filter((member) => !isRow(member)), (member) => memberAnchor(entry, member))
  const rendered = [...sections].flatMap(([anchor, namesakes]) =>
    namesakes.map((member, index) => section(member, anchor + (index > 0 ? `-${index}` : "")))
  )
  return paragraphs([table(heading, members.filter(isRow)), ...await Promise.all(rendered)])
}

/** Finds the entry of a name. The types of other projects have none. */
export type Lookup = (name: Name) => Entry | undefined

const renderTypes = (entry: Entry, lookup: Lookup): string => {
  const links = new Map(
    namesIn(entry).flatMap((name) => {
      const target = lookup(name)
      return target && target.symbol !== entry.symbol
        ? [[target, `[\`${name.text}\`](/docs${linkTo(target)})`] as const]
        : []
    })
  )
  return links.size === 0 ? "" : `Types: ${[...links.values()].join(", ")}.`
}

const renderEntry = async (entry: Entry, lookup: Lookup): Promise<string> => {
  const declarations = await Promise.all(
    entry.declarations.map(async ({ code, description }) => {
      const wrapped = await wrap(`declare ${code.text}`)
      return paragraphs([
        block(wrapped.replace(/^declare /, "").replace(/^((?:class|interface) [^]*?)\s\{\}$/, "$1")),
        description
      ])
    })
  )
  return paragraphs([
    `### ${entry.title} {#${entry.anchor}}`,
    ...declarations,
    renderTypes(entry, lookup),
    await renderMembers(entry, "parameter", entry.parameters),
    await renderMembers(entry, "property", entry.members)
  ])
}

const supportingNote = "Signatures name these types, but the module does not export them."

export const apiPage = async (
  module: string,
  description: string,
  entries: ReadonlyArray<Entry>,
  lookup: Lookup
): Promise<string> => {
  const sections = [...byCategory(entries)].map(async ([category, listed]) =>
    paragraphs([
      `## ${category}`,
      category === supporting ? supportingNote : "",
      ...await Promise.all(listed.map((entry) => renderEntry(entry, lookup)))
    ])
  )
  const parts = [
    `# ${shortNameOf(module)}`,
    `Import it from \`${module}\`.`,
    description,
    ...await Promise.all(sections)
  ]
  return `${paragraphs(parts)}\n`
}
