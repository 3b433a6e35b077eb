/* This program is linked with all of one library, and with the libraries which that one may call.
 * The link fails if it calls any other. */
int main(void)
{
	return 0;
}
