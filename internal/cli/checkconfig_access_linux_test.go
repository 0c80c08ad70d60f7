package cli

import (
	"encoding/binary"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gosentinel/internal/daemon"
)

// Rule: O-75.
func TestAccessFollowsPOSIXACLs(t *testing.T) {
	path := filepath.Join(t.TempDir(), "key")
	require.NoError(t, os.WriteFile(path, nil, 0o600))
	const owner, mask, other, noID = 0x01, 0x10, 0x20, 1<<32 - 1
	data := binary.LittleEndian.AppendUint32(nil, 2)
	for _, entry := range [][3]uint32{{owner, 6, noID}, {aclNamedUser, 6, 4001}, {aclOwningGroup, 0, noID}, {aclNamedGroup, 4, 4002}, {mask, 4, noID}, {other, 0, noID}} {
		data = binary.LittleEndian.AppendUint32(data, entry[0]|entry[1]<<16)
		data = binary.LittleEndian.AppendUint32(data, entry[2])
	}
	err := syscall.Setxattr(path, aclAttribute, data, 0)
	if err == syscall.ENOTSUP {
		t.Skip("skipped for want of POSIX ACLs in the temporary directory")
	}
	require.NoError(t, err)
	file, err := accessOf(path)
	require.NoError(t, err)
	assert.True(t, file.may(identity{uid: 4001}, daemon.NeedRead))
	assert.False(t, file.may(identity{uid: 4001}, daemon.NeedWrite), "the mask denies it")
	assert.True(t, file.may(identity{uid: 4003, groups: []uint32{4002}}, daemon.NeedRead))
	assert.False(t, file.may(identity{uid: 4003, groups: []uint32{file.group}}, daemon.NeedRead), "the group bits are only the mask")
	assert.False(t, file.may(identity{uid: 4003}, daemon.NeedRead))
}
