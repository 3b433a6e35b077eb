/* PROVIDE defines a symbol of glibc as an alias of a function in the same file. */
#pragma once

/* The symbols are named apart from the C functions, because glibc's headers rename some of them. */
#define SYMBOL(name) __asm__(#name)
#define PROVIDE(name, function) \
	extern __typeof__(function) provided_##name SYMBOL(name) __attribute__((alias(#function)))
