/** The index page and the sidebar of the API reference. */
import type { DefaultTheme } from "vitepress"
import { advanced, front, shortNameOf, type Topics } from "./apiModules.ts"

const sectionsOf = (topics: Topics): Array<DefaultTheme.SidebarItem> =>
  Object.entries(topics).map(([text, modules]) => ({
    text,
    items: modules.map((module) => ({ text: shortNameOf(module), link: `/api/${module}.md` }))
  }))

export const apiSidebar = (): Array<DefaultTheme.SidebarItem> => [
  ...sectionsOf(front),
  { text: "Advanced", collapsed: true, items: sectionsOf(advanced) }
]

const firstSentence = (text: string): string => text.replace(/[.:]\n\n.*|\.\s.*/s, ".").replaceAll("\n", " ")

export const apiIndex = (descriptionOf: (module: string) => string): string => {
  const row = (module: string) =>
    `| [${shortNameOf(module)}](./${module}.md) | ${firstSentence(descriptionOf(module))} |\n`
  const tables = (topics: Topics, heading: string) =>
    Object.entries(topics).map(([topic, modules]) =>
      `${heading} ${topic}\n\n| module | purpose |\n| --- | --- |\n${modules.map(row).join("")}`
    ).join("\n")
  return `# API reference

Define a service with \`Replicated\`, and run it with \`RaftNode\`.
The [guide](../guide/README.md) has complete programs.

${tables(front, "##")}
## Advanced

Use these modules to replace a component, or to build your own tools. The packages also export a few tools that only
effect-raft itself needs, such as its model checker. Those are documented in their source files.

${tables(advanced, "###")}`
}
