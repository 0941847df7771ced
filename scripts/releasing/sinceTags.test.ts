/** Tests how a `@since` tag is matched with the name that it documents. */
import { assert, it } from "@effect/vitest"
import { parse } from "../checks/syntax.ts"
import { publicNames } from "./publicNames.ts"
import { retag } from "./sinceTags.ts"

const doc = (since: string) => `/**\n * See §1.\n *\n * @since ${since}\n */\n`

/** Replaces each tag in `shop.ts` with the path under which `index.ts` exports its declaration. */
const tagged = (index: string, shop: string): string => {
  const names = publicNames((file) => parse(file, file === "index.ts" ? index : shop))("index.ts")
  return retag(shop, (at) => names.find(({ file, start }) => file === "shop.ts" && start === at)?.path.join("."))
}

it("a module, a declaration and a property each have their own tag", () => {
  const shop = (module: string, type: string, property: string) =>
    `${doc(module)}${doc(type)}export interface Order { id: string; item: {\n${doc(property)}id: string } }`
  assert.strictEqual(
    tagged(`export * as Shop from "./shop.ts"`, shop("0", "0", "0")),
    shop("Shop", "Shop.Order", "Shop.Order.item.id")
  )
})

it.each([
  `export { buy as order } from "./shop.ts"`,
  `import { buy as order } from "./shop.ts"\nexport { order }`
])("only the public declaration keeps its tag with %j", (index) => {
  assert.strictEqual(
    tagged(index, `\n${doc("0")}export const buy = 1\n${doc("0")}export const sell = 2`),
    `\n${doc("order")}export const buy = 1\n/**\n * See §1.\n */\nexport const sell = 2`
  )
})
