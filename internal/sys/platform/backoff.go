package platform

import "time"

// MaxRetransmitGap is the limit that LimitBackoff sets. Linux accepts no lower one.
const MaxRetransmitGap = time.Second
