-- What manual pages want otherwise than Markdown has it (a filter of pandoc).

function Code(code)
  return pandoc.Strong(code.text)
end

function Link(link)
  return link.content
end

-- A terminal is too narrow for tables: a row becomes a term and its text.
function Table(rows)
  rows = pandoc.utils.to_simple_table(rows)
  local entries = {}
  for _, row in ipairs(rows.rows) do
    local text = pandoc.Inlines {}
    for column = 2, #row do
      local title = pandoc.utils.stringify(rows.headers[column])
      local cell = pandoc.utils.blocks_to_inlines(row[column])
      if (title == "default" or title == "value") and column < #row then
        text:extend(pandoc.Inlines("(" .. title .. ": ") .. cell .. pandoc.Inlines(") "))
      else
        text:extend(cell .. pandoc.Inlines(" "))
      end
    end
    table.insert(entries, {pandoc.utils.blocks_to_inlines(row[1]), {{pandoc.Plain(text)}}})
  end
  return pandoc.DefinitionList(entries)
end
