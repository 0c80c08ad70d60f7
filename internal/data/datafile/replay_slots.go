package datafile

import (
	"strconv"
	"strings"

	"gosentinel/internal/wire/resp"
)

// An atomic slot migration leaves commands in an append-only file that only a cluster node accepts.

// deleteSlots deletes the keys in the ranges of slots that its arguments give. A server outside a cluster
// computes no slots, so the script has the CRC16 and the hash tags of the Redis Cluster specification.
const deleteSlots = `
local crcs, isDeleted = {}, {}
for byte = 0, 255 do
  local crc = byte * 256
  for _ = 1, 8 do crc = bit.band(bit.bxor(crc * 2, crc >= 0x8000 and 0x1021 or 0), 0xffff) end
  crcs[byte] = crc
end
for k = 1, #ARGV, 2 do
  for slot = tonumber(ARGV[k]), tonumber(ARGV[k + 1]) do isDeleted[slot] = true end
end
local function slotOf(key)
  local tag, crc = key:match('^[^{]*{([^}]+)}') or key, 0
  for k = 1, #tag do
    crc = bit.bxor(bit.band(crc * 256, 0xffff), crcs[bit.bxor(bit.rshift(crc, 8), tag:byte(k))])
  end
  return crc % 16384
end
local database = 0
while redis.pcall('SELECT', database).ok do
  local cursor = '0'
  repeat
    local page = redis.call('SCAN', cursor, 'COUNT', 1000)
    cursor = page[1]
    for _, key in ipairs(page[2]) do
      if isDeleted[slotOf(key)] then redis.call('UNLINK', key) end
    end
  until cursor == '0'
  database = database + 1
end`

const (
	slotCount = 16384
	// maxSlotWords has room for a command that names every slot as a range of its own.
	maxSlotWords = 2*slotCount + 8
	// maxSlotWordBytes is more than a slot or a keyword needs. Other arguments are not read.
	maxSlotWordBytes = 16
)

// standaloneForm returns what a server outside a cluster must run instead of TRIMSLOTS or CLUSTER with these
// arguments. It returns false for an unknown command, which the server then rejects.
func standaloneForm(args []string) (command string, isKnown bool) {
	var ranges []string
	switch keyword := strings.ToUpper(args[0]); {
	case keyword == "SYNCSLOTS":
		return "", true // it only records the state of a migration
	case keyword == "FLUSHSLOT" && len(args) >= 2:
		ranges = []string{args[1], args[1]}
	case keyword == "RANGES" && len(args) >= 4 && len(args)%2 == 0:
		ranges = args[2:]
	default:
		return "", false
	}
	for _, word := range ranges {
		slot, err := strconv.Atoi(word)
		if err != nil || slot < 0 || slot >= slotCount {
			return "", false
		}
	}
	return string(resp.AppendCommand(nil, append([]string{"EVAL", deleteSlots, "0"}, ranges...)...)), true
}
