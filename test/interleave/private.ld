/* The variables of which each process has its own copy (scheduler.c) */
SECTIONS
{
	.private :
	{
		private_begin = .;
		*/tested/*.o(.data) */server.o(.data)
		*/tested/*.o(.bss) */server.o(.bss)
		private_end = .;
	}
}
INSERT AFTER .data;
