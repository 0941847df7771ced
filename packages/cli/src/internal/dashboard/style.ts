/** The dashboard's stylesheet, with light and dark themes. */
export const css = `
:root {
  color-scheme: light dark;
  --ground: light-dark(#f4f5f7, #14161b);
  --card: light-dark(#fff, #1d2027);
  --line: light-dark(#dfe2e8, #31353f);
  --text: light-dark(#1b2130, #e6e8ee);
  --faint: light-dark(#5d6577, #9aa1b2);
  --runs: light-dark(#dde2ec, #343a48);
  --leads: light-dark(#2f6fde, #5b93f5);
  --lost: light-dark(#cf3f36, #e8675f);
  --good: light-dark(#147a55, #4cc08f);
  --poor: light-dark(#9a5b00, #e0a445);
}
* { box-sizing: border-box; margin: 0 }
body {
  background: var(--ground); color: var(--text);
  font: 15px/1.5 system-ui, sans-serif; padding: 40px 24px; max-width: 1040px; margin: auto;
}
header { margin-bottom: 32px }
h1 { font-size: 26px; line-height: 1.35; font-weight: 600; text-wrap: balance; overflow-wrap: anywhere }
h1::before { content: ""; display: inline-block; width: 12px; height: 12px; border-radius: 50%; margin-right: 12px }
.good h1::before { background: var(--good) }
.poor h1::before { background: var(--poor) }
.bad h1::before { background: var(--lost) }
h2 { font-size: 15px; font-weight: 600; margin: 28px 0 10px }
p, .faint, th { color: var(--faint) }
header p { margin-top: 6px }
section { background: var(--card); border: 1px solid var(--line); border-radius: 10px; padding: 16px 20px; overflow-x: auto }
table { border-collapse: collapse; width: 100% }
th { font-weight: 400; text-align: left; font-size: 13px }
th, td { padding: 6px 20px 6px 0; vertical-align: top }
td { border-top: 1px solid var(--line); overflow-wrap: anywhere }
.events td:first-child { width: 1% }
tr:first-child td, .note td { border-top: 0 }
.note td { padding-top: 0; color: var(--faint) }
.hint { margin-top: 10px }
td:last-child, th:last-child { padding-right: 0 }
.number { text-align: right; font-variant-numeric: tabular-nums; white-space: nowrap }
time { font-variant-numeric: tabular-nums; white-space: nowrap }
.lane { display: grid; grid-template-columns: 110px 1fr; align-items: center; gap: 16px; min-width: 560px }
.lane > span { overflow: hidden; text-overflow: ellipsis; white-space: nowrap }
svg { display: block; width: 100%; height: 30px; overflow: visible }
.rates svg { height: 48px }
text { fill: var(--faint); font-size: 12px }
.runs { fill: var(--runs) }
.leads { fill: var(--leads) }
.stopped { fill: transparent; stroke: var(--faint); stroke-dasharray: 3 3 }
.lost { fill: var(--lost); opacity: .75 }
.mark { fill: var(--text) }
.alarm { fill: var(--poor) }
.rate { fill: none; stroke: var(--leads); stroke-width: 1.5; vector-effect: non-scaling-stroke }
.grid { stroke: var(--line) }
.key { display: flex; flex-wrap: wrap; gap: 4px 20px; margin-top: 12px; font-size: 13px; color: var(--faint) }
.key svg { width: 14px; height: 12px; display: inline-block; vertical-align: -1px; margin-right: 6px }
`
