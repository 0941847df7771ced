/** The guide's sidebar, which mirrors its index. The README lists the parts, and each part's page lists its pages. */
import { readFileSync } from "node:fs"

export interface Item {
  readonly text: string
  readonly link?: string
  readonly collapsed?: boolean
  readonly items?: Array<Item>
}

const read = (page: string): string => readFileSync(new URL(`../docs/guide/${page}.md`, import.meta.url), "utf8")

const pagesIn = (text: string): Array<Item> =>
  [...text.matchAll(/^- \[(.+?)\]\(\.\.\/(.+?)\.md\)/gm)].map(([, text = "", page]) => ({
    text,
    link: `/guide/${page}`
  }))

/** Each `##` heading of a part's page starts a group. */
const itemsOf = (part: string): Array<Item> => {
  const [ungrouped = "", ...groups] = read(part).split(/^## /m)
  const groupOf = (group: string) => ({ text: group.slice(0, group.indexOf("\n")), items: pagesIn(group) })
  return [...pagesIn(ungrouped), ...groups.map(groupOf)]
}

/** VitePress opens the part that has the current page. */
export const guideSidebar = (): Array<Item> =>
  [...read("README").matchAll(/^\| \[(.+?)\]\(\.\/(.+?)\.md\)/gm)].map(([, text = "", part = ""], index) => ({
    text,
    link: `/guide/${part}`,
    collapsed: index > 0,
    items: itemsOf(part)
  }))
