package epoll

// macOS has no POLLRDHUP, so a caller may detect a half-close only after reading the input before it.
const pollHalfClose = 0
